// The diagram of a run with recorded steps. Its position is a step of the record, with the number that `upheld show`
// prints. Below the diagram are the list of steps and the panels of `panels.js`. Only a range of steps is drawn.

const DRAWN_STEPS_MAX = 300;
const UNFOLDED_MAX = 50;
const KEYS = [["← →", "step"], ["Shift ← →", "same node"], ["p n", "key step"], ["c", "cause or symptom"], ["v", "violation"], ["b", "back from a link"]];

class Debugger extends Picture {
  constructor(model, place, record) {
    super(model, place);
    this.record = record;
    annotateSteps(record);
    this.idle = new Set(record.idle);
    this.cluster = new ClusterState(record);
    this.changingFields = changingFieldsOf(record);
    this.events = record.steps.map(({ position, lane, number, text, reasons }) => ({
      step: position,
      item: { kind: "step", begin: position, end: position, lane, number, text: `${number}. ${text}`, isKey: reasons.length > 0 },
    }));
    this.listed = [...record.steps.filter((step) => this.matters(step)).map(({ number }) => number), ...record.faults];
    this.unfolded = [];
    this.expanded = new Map();
    this.visited = [];
    this.addControls();
    this.select((record.opening ?? record.steps.length) - 1);
  }

  addControls() {
    const panel = (name, label) => html("div", { class: `panel ${name}`, tabindex: 0, role: "region", "aria-label": label });
    this.panels = { list: panel("step-list", "Steps"), step: panel("call", "Current step"), source: panel("source", "Source"), nodes: html("div", { class: "states" }) };
    const button = (text, title, onclick) => html("button", { type: "button", title, "aria-label": title, hidden: !this.record.violation, onclick }, text);
    const { suspect } = this.record;
    this.onward.replaceWith(
      button("‹ key step", "Previous key step", () => this.move(-1, (step) => this.matters(step))),
      button("key step ›", "Next key step", () => this.move(1, (step) => this.matters(step))),
      ...(suspect ? [button(suspect.button, `Go to the ${suspect.label}`, () => this.jump(suspect.step))] : []),
      button("violation", "Go to the violation", () => this.jump(this.record.violation)));
    const keys = html("p", { class: "keys" }, ...KEYS.map(([key, meaning]) => html("span", {}, html("kbd", {}, key), ` ${meaning}`)));
    this.range = html("p", { class: "keys" });
    this.status.after(this.range, keys);
    this.steps.replaceWith(html("div", { class: "panels" }, this.panels.list, this.panels.step, this.panels.source), this.panels.nodes, this.detail);
    Object.assign(this.slider, { min: 0, max: this.events.length - 1 });
    this.scroller.setAttribute("aria-label", "Diagram of the run. Use the arrow keys to step through it; the panels below describe each step.");
    this.place.classList.add("debugger");
  }

  get current() {
    return this.record.steps[this.at];
  }

  matters(step) {
    return step.reasons.length > 0 || step.number === this.record.violation;
  }

  // --- moving

  press(event) {
    const { node } = this.current;
    const isWanted = (step) => !event.shiftKey || step.node === node;
    const act = {
      ArrowLeft: () => this.move(-1, isWanted),
      ArrowRight: () => this.move(1, isWanted),
      p: () => this.move(-1, (step) => this.matters(step)),
      n: () => this.move(1, (step) => this.matters(step)),
      c: () => this.jump(this.record.suspect?.step ?? this.current.number),
      v: () => this.jump(this.record.violation ?? this.events.length),
      b: () => this.select(this.visited.pop() ?? this.at),
    }[event.key];
    if (act) {
      event.preventDefault();
      act();
      this.showPanels();
    } else if (event.target === this.scroller && event.key !== "Escape") super.press(event);
  }

  // Selects the nearest matching step in a direction, if there is one.
  move(direction, isWanted) {
    const { steps } = this.record;
    let at = this.at + direction;
    while (steps[at] && !isWanted(steps[at])) at += direction;
    if (steps[at]) this.select(at);
  }

  // Follows a link to a step, and remembers where it came from.
  jump(number) {
    if (number !== this.current.number) this.visited.push(this.at);
    this.select(number - 1);
  }

  // Goes to the step of an item. A message alternates between its delivery and its send, and an operation between its
  // invocation and its completion.
  seek(item) {
    const numberAt = (position) => Math.max(1, this.events.findLastIndex(({ step }) => step <= position) + 1);
    const ends = [item.sent ?? numberAt(item.begin), ...(item.end > item.begin ? [numberAt(item.end)] : [])];
    if (item.kind === "message") ends.reverse();
    this.jump(ends.find((number) => number !== this.current.number) ?? ends[0]);
  }

  has() {
    return true;
  }

  select(at) {
    this.at = Math.max(0, Math.min(at, this.events.length - 1));
    if (!(this.from <= this.at && this.at < this.to) || this.omitted.has(this.current.position)) this.drawAround(this.at);
    super.select(this.at);
  }

  // --- the diagram

  drawAround(at) {
    this.from = Math.max(0, Math.min(at - DRAWN_STEPS_MAX / 2, this.events.length - DRAWN_STEPS_MAX));
    this.to = Math.min(this.events.length, this.from + DRAWN_STEPS_MAX);
    const first = this.from ? this.events[this.from].step : 0;
    const last = this.events[this.to] ? this.events[this.to].step - 1 : this.model.last;
    const { operations, messages, notes, faults, phases } = this.model;
    const isPending = ({ kind, end }) => kind === "operation" && end < 0;
    const overlaps = (item) => item.begin <= last && (Math.max(item.begin, item.end) >= first || isPending(item));
    const steps = this.events.slice(this.from, this.to).map(({ item }) => item);
    // Idle steps and the messages between them are drawn only once the user has moved to such a step.
    this.omitted = new Set(this.idle.has(at + 1) ? [] : this.record.idle.map((number) => this.events[number - 1].step));
    const isDrawn = ({ begin, end }) => !this.omitted.has(begin) || (end >= 0 && !this.omitted.has(end));
    const drawnSteps = steps.filter(isDrawn);
    this.items = [...[...operations, ...messages.filter(isDrawn), ...notes, ...faults, ...phases].filter(overlaps), ...drawnSteps].sort((one, other) => one.begin - other.begin);
    this.range.textContent = steps.length < this.events.length ? `The diagram has steps ${this.from + 1} to ${this.to}.` : "";
    if (drawnSteps.length < steps.length) this.range.append(` Idle steps that are not drawn: ${steps.length - drawnSteps.length}.`);
    this.detail.replaceChildren(legend(this.items));
    this.draw();
  }

  // Keeps the current step in view, also when the width changes.
  draw() {
    super.draw();
    this.reveal();
  }

  // A step is shown together with the labels of its notes.
  spanOf(now) {
    const notes = this.items.filter(({ kind, begin }) => kind === "note" && begin === now.step);
    const spans = [now.item, ...notes].map((item) => super.spanOf({ ...now, item }));
    return [Math.min(...spans.map(([left]) => left)), Math.max(...spans.map(([, right]) => right))];
  }

  dim() {
    super.dim();
    const { position, number } = this.current;
    const next = this.events[this.at + 1]?.step ?? Infinity;
    for (const [item, element] of this.drawn) {
      element.classList.toggle("later", item.begin >= next);
      if (item.kind === "message") element.classList.toggle("now", item.end === position || item.sent === number);
    }
  }

  // --- the panels

  updateStatus() {
    const { number, text, position } = this.current;
    const place = `Step ${number} of ${this.events.length}`;
    this.status.textContent = `${place}${this.record.isTimed ? `, ${timeOf(this.model, position)}` : ""}: ${text}`;
    this.slider.setAttribute("aria-valuetext", place);
    this.render();
    this.panels.step.scrollTop = 0;
    scrollInside(this.panels.list, this.panels.list.querySelector("[aria-current]"));
    scrollInside(this.panels.source, this.panels.source.querySelector(".suspected") ?? this.panels.source.querySelector(".acts"));
    for (const part of this.panels.nodes.querySelectorAll(".current > div")) scrollInside(part, part.querySelector(".changed"));
  }

  // Rebuilds the panels, and restores the focus and the scroll positions of the nodes.
  render() {
    const focused = document.activeElement;
    const scrolled = new Map([...this.panels.nodes.querySelectorAll(".state > div")].map((body) => [body.dataset.key, body.scrollTop]));
    const panel = focused.closest(".panel") ?? this.panels.step;
    this.panels.list.replaceChildren(this.stepList());
    this.panels.step.replaceChildren(...stepPanel(this, this.current));
    this.panels.source.replaceChildren(...sourcePanel(this, this.current));
    this.panels.nodes.replaceChildren(...nodeCards(this, this.current));
    const keyed = [...this.place.querySelectorAll("[data-key]")];
    for (const body of keyed) if (scrolled.has(body.dataset.key)) body.scrollTop = scrolled.get(body.dataset.key);
    if (!focused.isConnected) (keyed.find(({ dataset }) => dataset.key === focused.dataset.key) ?? panel).focus({ preventScroll: true });
  }

  // Scrolls the page down to the debugger if its panels are cut off.
  showPanels() {
    const isCutOff = this.panels.step.getBoundingClientRect().bottom > innerHeight;
    if (isCutOff && this.place.getBoundingClientRect().top > 0) this.place.scrollIntoView();
  }

  expand(key, isOpen) {
    this.expanded.set(key, isOpen);
    this.render();
  }

  showLine(line) {
    const row = this.panels.source.querySelector(`[data-line="${line}"]`);
    if (!row) return;
    row.closest("details").open = true;
    this.panels.source.querySelector(".chosen")?.classList.remove("chosen");
    row.classList.add("chosen");
    row.scrollIntoView({ block: "nearest" });
  }

  // The steps that matter, the faults, the current step and the unfolded ones. Each gap between them is one row.
  stepList() {
    const numbers = [...new Set([...this.listed, ...this.unfolded, this.current.number])].sort((one, other) => one - other);
    const rows = [];
    let previous = 0;
    for (const number of [...numbers, this.events.length + 1]) {
      if (number > previous + 1) rows.push(this.foldRow(previous + 1, number - 1));
      if (number <= this.events.length) rows.push(this.stepRow(this.record.steps[number - 1]));
      previous = number;
    }
    return html("ol", {}, ...rows);
  }

  stepRow(step) {
    const { number, text, reasons } = step;
    const isViolation = number === this.record.violation;
    const attributes = { type: "button", "aria-current": step === this.current && "step", "data-key": `row ${number}`, onclick: () => this.jump(number) };
    const labels = [...reasons.map((reason) => html("small", {}, ...withCode(reason))), ...(isViolation ? [html("small", { class: "violation" }, "violation")] : [])];
    if (number === this.record.suspect?.step) labels.push(html("small", { class: "suspicion" }, this.record.suspect.label));
    return html("li", { class: this.matters(step) ? "matters" : step.isCall ? null : "world" },
      html("button", attributes, html("b", {}, `${number}`), html("span", {}, text, ...labels)));
  }

  // Unfolding shows the end of a gap, which leads to the next listed step, or the start of the last gap. Idle steps
  // stay folded, unless the gap has no others.
  foldRow(first, last) {
    const all = Array.from({ length: last - first + 1 }, (_, offset) => first + offset);
    const active = all.filter((number) => !this.idle.has(number));
    const numbers = active.length ? active : all;
    const shown = last === this.events.length ? numbers.slice(0, UNFOLDED_MAX) : numbers.slice(-UNFOLDED_MAX);
    const onclick = () => {
      this.unfolded = active.length ? shown : [...this.unfolded, ...shown];
      this.jump(shown[0] === numbers[0] ? shown[0] : shown.at(-1));
    };
    const text = `${counted(all.length)} ${active.length ? "other" : "idle"} ${first === last ? "step" : "steps"}`;
    return html("li", { class: "fold" }, html("button", { type: "button", onclick }, html("b", {}, "⋮"), html("span", {}, text)));
  }
}

// Gives each step its number, the reasons why it matters, and the earlier calls' effects that it applied or discarded.
function annotateSteps({ steps, keySteps }) {
  steps.forEach((step, at) => Object.assign(step, { number: at + 1, reasons: [], waiting: [] }));
  for (const [number, reason] of keySteps) steps[number - 1].reasons.push(reason);
  for (const call of steps) {
    for (const effect of call.effects ?? []) {
      const number = effect.applied ?? effect.discarded;
      if (number > call.number) steps[number - 1].waiting.push({ call, effect });
    }
  }
}
