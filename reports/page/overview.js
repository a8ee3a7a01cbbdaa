// The overview of a long history: activity and errors over time. It selects the range of operations that the diagram
// shows.

const SHOWN = 120;
const WHOLE_MAX = 600;
const NEAR = 8;

class Overview {
  constructor(model, place, picture) {
    this.model = model;
    this.picture = picture;
    this.chart = new Chart(model);
    this.place = html("input", { type: "range", min: 0, "aria-label": "Position in the history", oninput: () => this.look(+this.place.value) });
    this.key = html("input", { type: "search", size: 10, oninput: () => this.filter() });
    const { violation } = model;
    this.near = html("input", { type: "checkbox", onchange: () => this.filter() });
    this.status = html("output");
    const turn = (text, by) => html("button", { type: "button", onclick: () => this.look(+this.place.value + by) }, text);
    this.turns = html("div", { class: "zooms" }, turn("‹ earlier", -SHOWN), turn("later ›", SHOWN));
    const near = html("label", { hidden: !violation }, this.near, " only near the anomaly");
    place.prepend(html("div", { class: "tools range" }, this.turns, html("label", {}, "Only key ", this.key), near, this.status, this.place));
    const section = html("section", { class: "overview" }, html("h2", {}, "Overview"), this.chart.figure, windowsOf(model, (step) => this.go(step)));
    // A violation comes first.
    place[violation ? "after" : "before"](section);
    this.chart.paper.addEventListener("click", (event) => this.go(this.stepAt(event)));
    if (violation) this.reveal(violation);
    else this.filter();
  }

  // Applies the filters, and shows the page with `kept`, which is the selected item unless another is given.
  filter(kept = this.picture.events[this.picture.at]?.item) {
    const key = bare(this.key.value.trim());
    const { operations } = this.model;
    const same = key ? operations.filter((operation) => [key, JSON.stringify(key)].some((each) => usesKey(operation, each))) : operations;
    const near = nearMarked(same, this.model.notes);
    this.near.disabled = !near.length; // a key without the anomaly shows all of its operations
    this.chosen = this.near.checked && near.length ? near : same;
    this.place.max = Math.max(0, this.chosen.length - 1);
    this.place.hidden = this.turns.hidden = this.chosen.length <= SHOWN;
    const at = kept?.kind === "operation" ? this.chosen.indexOf(kept) : kept ? positionOf(this.chosen, kept.begin) : -1;
    this.look(at >= SHOWN ? at - SHOWN / 2 : 0, at >= 0 && kept.kind !== "fault" ? [kept] : []);
  }

  // Clears the filters and shows the operations from this step on.
  go(step) {
    this.key.value = "";
    this.near.checked = false;
    this.filter(null);
    this.look(positionOf(this.chosen, step));
    this.picture.frame.scrollIntoView({ block: "nearest" });
  }

  // Shows the page near the anomaly that has this operation or note.
  reveal(item) {
    this.key.value = item.kind === "operation" ? keyOf(item) : "";
    this.near.checked = !!item.marked;
    this.filter(item);
  }

  stepAt(event) {
    const share = event.offsetX / this.chart.width;
    const { times, last } = this.model;
    if (!times) return share * last;
    const wanted = times[0] + share * (times[last] - times[0]);
    return times.findIndex((time) => time >= wanted);
  }

  // Shows a page of operations starting at this one, with the faults that overlap them and the `kept` items.
  look(from, kept = []) {
    const begin = Math.max(0, Math.min(from, this.chosen.length - 1));
    this.place.value = begin;
    const some = this.chosen.slice(begin, begin + SHOWN);
    this.status.textContent = some.length ? `Operations ${counted(begin + 1)} to ${counted(begin + some.length)} of ${counted(this.chosen.length)}` : "No operations on this key";
    this.place.setAttribute("aria-valuetext", this.status.textContent);
    this.from = some[0]?.begin ?? 0;
    this.to = some.reduce((most, { begin, end }) => Math.max(most, begin, end), this.from);
    const { messages, notes, faults, phases } = this.model;
    const clipped = faults
      .filter(({ begin, end }) => begin <= this.to && Math.max(begin, end) >= this.from)
      .map((fault) => ({ ...fault, begin: Math.max(fault.begin, this.from), end: Math.min(fault.end, this.to) }));
    const near = [...messages, ...notes, ...phases].filter(({ begin }) => begin >= this.from && begin <= this.to);
    const cited = this.near.checked ? notes.filter(({ marked }) => marked) : [];
    this.picture.show(some.length ? [...new Set([...some, ...clipped, ...near, ...cited, ...kept])] : []);
    this.chart.frame(this.from, this.to);
  }
}

// Strips the isolate marks around right-to-left text.
const bare = (text) => text.replace(/[\u2068\u2069]/g, "");

function usesKey(operation, key) {
  const call = operation.columns.areTransactions ? bare(callOf(operation)) : "";
  return bare(keyOf(operation)) === key || call.includes(`(${key})`) || call.includes(`(${key}, `);
}

// The position of the first operation from this step on, or else of the last one.
function positionOf(operations, step) {
  const at = operations.findIndex(({ begin }) => begin >= step);
  return at < 0 ? operations.length - 1 : at;
}

// The marked operations and those at marked notes, each with its neighbors.
function nearMarked(operations, notes) {
  const centers = [
    ...operations.keys().filter((at) => operations[at].marked),
    ...notes.filter(({ marked }) => marked).map(({ begin }) => positionOf(operations, begin)),
  ];
  const wanted = new Set();
  for (const at of centers) for (let near = at - NEAR; near <= at + NEAR; near += 1) wanted.add(near);
  return operations.filter((_, at) => wanted.has(at));
}

// A table of faults, with the number of operations invoked during each and the shares that failed or were
// indeterminate.
function windowsOf(model, look) {
  const windows = model.faults.filter(({ begin, end }) => end > begin);
  const inside = new Array(model.last + 1).fill(false);
  for (const { begin, end } of windows) inside.fill(true, begin, end + 1);
  const row = (name, when, operations, step) => {
    const share = (test) => `${((100 * operations.filter(test).length) / Math.max(1, operations.length)).toFixed(1)} %`;
    const head = step === null ? name : html("button", { type: "button", class: "link", onclick: () => look(step) }, name);
    return html("tr", {}, html("th", { scope: "row" }, head), html("td", {}, when), html("td", {}, counted(operations.length)),
      html("td", {}, share(({ outcome }) => outcome === "fail")), html("td", {}, share(({ outcome }) => !["ok", "fail"].includes(outcome))));
  };
  const rows = windows.map(({ begin, end, text }) => row(text, model.times ? `${roughTimeOf(model, model.times[begin])} to ${roughTimeOf(model, model.times[end])}` : `${timeOf(model, begin)} to ${model.event(end)}`,
    model.operations.filter((operation) => operation.begin >= begin && operation.begin <= end), begin));
  rows.unshift(row("no fault", "", model.operations.filter(({ begin }) => !inside[begin]), null));
  const heads = ["Fault", "When", "Operations", "Failed", "Indeterminate"].map((text) => html("th", { scope: "col" }, text));
  return html("div", { class: "windows", tabindex: 0, role: "region", "aria-label": "Errors during faults" },
    html("table", {}, html("thead", {}, html("tr", {}, ...heads)), html("tbody", {}, ...rows)));
}
