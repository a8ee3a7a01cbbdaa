// Fits a case to the window: its first screen has the explanation and the violation, and whatever is cut off says so.

const CUE = 30; // the height of the button below an element that is cut off

// A case that the address names is not displayed until the page has loaded.
function onceDisplayed(element, act) {
  const observer = new ResizeObserver(() => {
    if (!element.offsetHeight) return;
    observer.disconnect();
    act();
  });
  observer.observe(element);
}

// Shares the first screen between the explanation and the diagram, down to the last cited lane. If both do not fit,
// each gets half of the room, and whatever the other does not need.
function fitFirstScreen(explanation, picture) {
  const { frame } = picture;
  if (!picture.sheet) return;
  picture.begin();
  const text = explanation.getBoundingClientRect();
  const diagram = frame.getBoundingClientRect();
  const shapes = [...frame.querySelectorAll(".marked, .now:not(.fault)")];
  const lowest = shapes.reduce((most, shape) => Math.max(most, shape.getBoundingClientRect().bottom), diagram.top + AXIS);
  const needed = Math.min(diagram.height, lowest - diagram.top + MARGIN);
  const room = innerHeight - scrollY - text.top - (diagram.top - text.bottom);
  if (text.height + needed <= room) return;
  const share = Math.min(needed, Math.max(room / 2, room - text.height));
  if (room - share < text.height) cut(explanation, room - share, "Show the whole explanation");
  if (share < needed) cut(frame, share, "Show all lanes");
  picture.reveal();
}

// Limits an element and the button that undoes this to a height. Until then, the element scrolls.
function cut(element, height, label) {
  const onclick = () => {
    element.classList.remove("cut");
    button.remove();
    element.focus({ preventScroll: true });
  };
  const button = html("button", { type: "button", class: "link uncut", onclick }, `${label} ▾`);
  element.style.setProperty("--height", `${Math.max(height - CUE, 2 * LANE)}px`);
  element.classList.add("cut");
  element.tabIndex = 0;
  element.after(button);
}

// Adds a line above a table that says so if columns or rows are out of view. Many browsers hide their scroll bars.
function offerScrollCue(region) {
  const cue = html("p", { class: "cue", "aria-hidden": "true", hidden: true });
  region.before(cue);
  new ResizeObserver(() => {
    const directions = [
      ...(region.scrollWidth > region.clientWidth ? ["sideways for more columns →"] : []),
      ...(region.scrollHeight > region.clientHeight ? ["down for more rows ↓"] : []),
    ];
    cue.textContent = `Scroll the table ${directions.join(" and ")}`;
    cue.hidden = !directions.length;
  }).observe(region);
}
