// The diagram of a run: lanes from top to bottom, time from left to right, and a slider to step through it.

const MARGIN = 12;

class Picture {
  constructor(model, place) {
    this.model = model;
    this.place = place;
    this.events = [];
    this.drawn = new Map();
    this.zoom = 1;
    this.isToScale = false;
    this.at = -1;
    this.names = svg("svg", { class: "names", "aria-hidden": "true" });
    this.paper = svg("svg", { class: "sheet", "aria-hidden": "true" });
    this.scroller = html("div", {
      class: "scroller", tabindex: 0, role: "region", "aria-label": "Diagram of the run. Use the arrow keys to step through it; the table below has the same content.",
      onscroll: () => this.follow(),
    }, this.paper);
    this.frame = html("div", { class: "frame" }, this.names, this.scroller);
    this.cursor = svg("path", { class: "cursor" });
    this.slider = html("input", { type: "range", min: -1, value: -1, "aria-label": "Step", oninput: () => this.select(+this.slider.value) });
    this.status = html("output", { class: "step" });
    this.detail = html("div", { class: "detail" });
    this.legend = html("div");
    this.card = html("div", { class: "card", hidden: true, "aria-hidden": "true" });
    this.steps = html("details", { class: "steps", ontoggle: () => this.list() }, html("summary", {}, "All steps as a table"));
    const button = (text, name, act) => html("button", { type: "button", "aria-label": name, title: name, onclick: act }, text);
    this.onward = button("anomaly ›", "Go to the next step of the anomaly", () => this.next(({ item }) => item.marked));
    this.scale = html("button", { type: "button", "aria-pressed": "false", onclick: () => this.rescale() }, "to scale");
    this.tools = html("div", { class: "tools" },
      html("div", { class: "stepper" },
        button("‹", "Step back", () => this.select(this.at - 1)), this.slider, button("›", "Step forward", () => this.select(this.at + 1))),
      html("div", { class: "zooms" }, this.onward,
        button("−", "Zoom out", () => this.enlarge(1 / 1.4)), button("+", "Zoom in", () => this.enlarge(1.4)), this.scale));
    place.append(this.tools, this.frame, html("div", { class: "below" }, this.status, this.detail), this.legend, this.steps, this.card);
    addEventListener("keydown", (event) => place.offsetParent && isKeyFree(event) && this.press(event));
    this.paper.addEventListener("pointermove", (event) => this.hover(event));
    this.paper.addEventListener("pointerleave", () => (this.card.hidden = true));
    this.paper.addEventListener("click", (event) => this.choose(event));
    new ResizeObserver(() => {
      if (this.width === this.scroller.clientWidth) return;
      this.draw();
      this.reveal();
    }).observe(this.scroller);
  }

  // Shows these items. The selected one stays selected if it is among them.
  show(items) {
    const now = this.events[this.at];
    this.frame.hidden = items.every(({ kind }) => kind === "phase");
    this.items = this.frame.hidden ? [] : items.toSorted((one, other) => one.begin - other.begin);
    this.events = this.items
      .flatMap((item) => [{ step: item.begin, item, ends: false }, ...(item.end > item.begin ? [{ step: item.end, item, ends: true }] : [])])
      .sort((one, other) => one.step - other.step);
    this.at = this.events.findIndex(({ item, ends }) => item === now?.item && ends === now.ends);
    this.slider.max = this.events.length - 1;
    this.slider.value = this.at;
    for (const control of this.tools.querySelectorAll("button, input")) control.disabled = this.frame.hidden;
    this.onward.hidden = !this.items.some(({ marked }) => marked);
    this.legend.replaceChildren(legend(this.items));
    this.sheet = null;
    this.drawn = new Map();
    this.updateStatus();
    this.list();
    this.draw();
  }

  // Draws once the element has a width.
  draw() {
    this.width = this.scroller.clientWidth;
    if (!this.items?.length || !this.width) return;
    const isNew = !this.sheet;
    this.sheet = new Sheet(this.model, this.items, this);
    const names = this.sheet.names();
    const wide = Math.ceil(16 + LETTER * Math.max(0, ...names.map(({ textContent }) => lengthOf(textContent))));
    if (this.names.getAttribute("width") !== `${wide}`) {
      // The names take their width from the view, for which the sheet was laid out.
      this.names.setAttribute("width", wide);
      this.width = this.scroller.clientWidth;
      this.sheet = new Sheet(this.model, this.items, this);
    }
    this.drawn = this.sheet.shapes();
    for (const [item, shape] of this.drawn) shape.item = item;
    for (const [paper, width, shapes] of [[this.paper, this.sheet.width, [...this.sheet.lines(), ...this.drawn.values()]], [this.names, wide, names]]) {
      paper.setAttribute("width", width);
      paper.setAttribute("height", this.sheet.height);
      paper.replaceChildren(...shapes);
    }
    const [way, points] = this.sheet.order();
    if (way) {
      this.paper.querySelector(".operation").before(way);
      this.paper.append(points);
    }
    this.paper.prepend(this.cursor);
    this.paper.classList.toggle("many", this.items.length > DENSE_ITEMS_MIN);
    this.dim();
    if (isNew) this.begin();
    this.follow();
  }

  // Scrolls so that the selected item is on the right, and what led to it is in view.
  begin() {
    const now = this.events[this.at];
    this.scroller.scrollLeft = now ? this.spanOf(now)[1] + 3 * MARGIN - this.width : 0;
    this.reveal();
  }

  follow() {
    for (const [{ kind, end }, shape] of this.drawn) if (kind === "operation" || (kind === "fault" && end >= 0)) follow(shape, this.scroller.scrollLeft);
  }

  // --- zooming and selection

  // Zooms around the selected step, or else around the middle of the view.
  enlarge(factor) {
    if (!this.sheet) return;
    const now = this.events[this.at];
    const offset = now && this.sheet.x(now.step) - this.scroller.scrollLeft;
    const middle = (this.scroller.scrollLeft + this.width / 2) / this.sheet.width;
    this.zoom = Math.min(40, Math.max(0.2, this.zoom * factor));
    this.draw();
    this.scroller.scrollLeft = now ? this.sheet.x(now.step) - offset : middle * this.sheet.width - this.width / 2;
    this.reveal();
  }

  rescale() {
    this.isToScale = !this.isToScale;
    this.scale.setAttribute("aria-pressed", this.isToScale);
    this.draw();
    this.reveal();
  }

  // The arrow keys work anywhere in the case. The others would scroll the page, so they need the focus.
  press(event) {
    const arrows = { ArrowRight: () => this.select(this.at + 1), ArrowLeft: () => this.select(this.at - 1) };
    const others = {
      Home: () => this.select(0), End: () => this.select(this.events.length - 1),
      "+": () => this.enlarge(1.4), "-": () => this.enlarge(1 / 1.4), Escape: () => this.select(-1),
    };
    const act = arrows[event.key] ?? (event.target === this.scroller && others[event.key]);
    if (!act) return;
    event.preventDefault();
    act();
  }

  hover(event) {
    const item = event.target.closest("g")?.item;
    this.card.hidden = !item;
    if (!item) return;
    this.card.replaceChildren(...factsOf(this.model, item));
    const box = this.card.getBoundingClientRect();
    this.card.style.left = `${Math.max(8, Math.min(event.clientX + 14, innerWidth - box.width - 8))}px`;
    this.card.style.top = `${event.clientY + 18 + box.height > innerHeight ? event.clientY - box.height - 12 : event.clientY + 18}px`;
  }

  choose(event) {
    const item = event.target.closest("g")?.item;
    if (item) this.seek(item);
  }

  has(item) {
    return this.items.includes(item);
  }

  seek(item) {
    this.select(this.events.findIndex((entry) => entry.item === item));
  }

  // Selects the completion of an operation, or its invocation if it has none.
  seekEnd(item) {
    this.select(this.events.findLastIndex((entry) => entry.item === item));
  }

  // --- stepping through

  // Selects the next matching step, wrapping around.
  next(isWanted) {
    const after = this.events.findIndex((entry, at) => at > this.at && isWanted(entry));
    this.select(after < 0 ? this.events.findIndex(isWanted) : after);
  }

  select(at) {
    this.at = Math.max(-1, Math.min(at, this.events.length - 1));
    this.slider.value = this.at;
    this.dim();
    this.reveal();
    this.updateStatus();
  }

  // Dims later items and highlights the current one.
  dim() {
    const now = this.events[this.at];
    this.cursor.setAttribute("d", now && this.sheet ? `M${this.sheet.x(now.step)} ${AXIS - 8}V${this.sheet.height}` : "");
    for (const [item, element] of this.drawn) {
      element.classList.toggle("later", !!now && item.begin > now.step);
      element.classList.toggle("now", !!now && item === now.item);
    }
  }

  // The horizontal range that shows a step: its item with the label, or as much of it near the step as fits.
  spanOf({ step, item, ends }) {
    const x = this.sheet.x(step);
    const box = this.drawn.get(item)?.getBBox() ?? { x, width: 0 };
    const room = this.width - 2 * MARGIN;
    const isEnd = ends && item.kind !== "message";
    const left = Math.max(box.x, isEnd ? x - room : x - room / 2);
    return [left, Math.min(box.x + box.width, left + room)];
  }

  // Scrolls the diagram, but not the page, so that the selected item is in view.
  reveal() {
    const now = this.events[this.at];
    if (!now || !this.sheet) return;
    const [left, right] = this.spanOf(now);
    const { scrollLeft } = this.scroller;
    const isHidden = left < scrollLeft + MARGIN / 2 || right > scrollLeft + this.width - MARGIN / 2;
    if (isHidden) this.scroller.scrollLeft = (left + right - this.width) / 2;
    this.follow();
    if (now.item.kind !== "fault") scrollInside(this.frame, this.drawn.get(now.item));
  }

  // The diagram as a table, for screen readers. Keyboard users reach each step with the slider.
  list() {
    if (!this.steps.open || !this.events) return;
    const rows = this.events.map((entry, at) => html("tr", {},
      html("td", {}, html("button", { type: "button", class: "link", tabindex: -1, onclick: () => this.select(at) }, `${at + 1}`)),
      html("td", {}, timeOf(this.model, entry.step)), html("td", {}, describeStep(this.model, entry))));
    const heads = ["Step", "When", "What"].map((text) => html("th", { scope: "col" }, text));
    this.steps.querySelector("div")?.remove();
    this.steps.append(html("div", { tabindex: 0, role: "region", "aria-label": "All steps" },
      html("table", {}, html("thead", {}, html("tr", {}, ...heads)), html("tbody", {}, ...rows))));
  }

  updateStatus() {
    const now = this.events[this.at];
    const place = `Step ${this.at + 1} of ${this.events.length}`;
    const idle = this.frame.hidden ? "There are no operations or notes to draw." : `${this.events.length} steps. Move the slider, or click an item.`;
    this.status.textContent = now ? `${place}, ${timeOf(this.model, now.step)}: ${describeStep(this.model, now)}` : idle;
    this.slider.setAttribute("aria-valuetext", now ? place : "Before the first step");
    this.detail.replaceChildren(...(now ? factsOf(this.model, now.item).slice(1) : []));
  }
}

// Whether the diagram may take a key: it is no shortcut of the browser, and neither edits nor scrolls the focused element.
function isKeyFree({ defaultPrevented, ctrlKey, metaKey, altKey, target }) {
  if (defaultPrevented || ctrlKey || metaKey || altKey) return false;
  return !target.closest?.("pre, select, input:not([type=checkbox], .stepper *), .account, .turns, .windows, .steps > div");
}

// Scrolls a panel, but not the page, so that one of its elements is in view.
function scrollInside(panel, element) {
  if (!element) return;
  const [outer, inner] = [panel.getBoundingClientRect(), element.getBoundingClientRect()];
  if (inner.top < outer.top || inner.bottom > outer.bottom) panel.scrollTop += inner.top - outer.top - outer.height / 2;
}

// The heading and details of an item, as elements.
function factsOf(model, item) {
  const [heading, facts] = detailsOf(model, item);
  const rows = Object.entries(facts).flatMap(([name, value]) => [html("dt", {}, name), html("dd", {}, value)]);
  return [html("strong", {}, heading), html("dl", {}, ...rows)];
}

// The legend of the shapes that occur.
function legend(items) {
  const has = (kind, test = () => true) => items.some((item) => item.kind === kind && test(item));
  const sample = (shape) => svg("svg", { width: 44, height: 26, "aria-hidden": "true" }, shape);
  const operation = (more) => barOf({ outcome: "ok", end: 1, ...more }, () => "", 2, 42, 13);
  const shapes = [
    [has("operation", ({ marked }) => marked), operation({ marked: true }), "an operation of the anomaly"],
    [has("operation", ({ outcome }) => outcome === "fail"), operation({ outcome: "fail" }), "a failed operation"],
    [has("operation", ({ end, outcome }) => end < 0 || outcome === "info"), operation({ end: -1 }), "indeterminate outcome"],
    [has("operation", ({ isStuck }) => isStuck), svg("g", { class: "order" }, svg("path", { d: "M10 13H34" }), ...numbered(10, 13, 1), ...numbered(34, 13, 2)), "an order that explains the results"],
    [has("operation", ({ isStuck }) => isStuck), svg("g", { class: "order" }, ...barred(22, 13)), "a result that no order allows"],
    [has("message"), arrowOf({ end: 1 }, 4, 40, 5, 21), "a message"],
    [has("message", ({ end, lost }) => end < 0 && lost), arrowOf({ end: -1, lost: true }, 4, 40, 2, 24), "a lost message"],
    [has("message", ({ end, lost }) => end < 0 && !lost), arrowOf({ end: -1 }, 4, 40, 2, 24), "in flight at the end"],
    [has("note", ({ marked }) => marked), pointOf({ type: "", marked: true }, null, 22, 0, 13), "a node event of the anomaly"],
    [has("step", ({ isKey }) => isKey), stepMarkOf({ isKey: true, number: 7 }, 22, 24, new LabelGrid()), "a key step, which leads to the violation"],
    [has("note"), pointOf({ type: "" }, null, 22, 0, 13), "a node event"],
    [has("note", ({ type }) => type === "crash"), pointOf({ type: "crash" }, null, 10, 42, 13), "a crash, until the restart"],
    [has("fault"), svg("g", { class: "fault" }, svg("rect", { class: "name", x: 2, y: 5, width: 40, height: 16 })), "a fault"],
  ];
  return html("ul", { class: "legend" }, ...shapes.filter(([is]) => is).map(([, shape, text]) => html("li", {}, sample(shape), text)));
}
