// Lays out the shapes of a set of items at a given width.

const DENSE_ITEMS_MIN = 500;
const NAME_MAX = 16;
const DEPTH = ["fault", "message", "operation", "step", "note"];

class Sheet {
  constructor(model, items, view) {
    this.model = model;
    this.items = items;
    this.labelGroups = labelGroupsOf(model, items);
    this.owners = ownersOf(items);
    this.viewWidth = view.width;
    this.axis = axisOf(this, view);
    this.lanes = [...new Set(items.flatMap(lanesOf))].filter((lane) => lane >= 0).sort((one, other) => one - other);
    const isCrowded = this.lanes.length > 9;
    if (isCrowded) {
      // The clients of the anomaly come first, so that they fit on a screen together.
      const cited = new Set(items.filter(({ kind, marked }) => kind === "operation" && marked).map(({ lane }) => lane));
      this.lanes.sort((one, other) => cited.has(other) - cited.has(one));
    }
    this.faults = this.strips();
    this.phases = this.placePhases();
    this.tall = isCrowded ? LOW : LANE;
    this.axisHeight = AXIS + PHASE * Math.max(0, ...this.phases.map(({ row }) => row));
    this.top = this.axisHeight + STRIP * (Math.max(-1, ...this.faults.values()) + 1);
    this.width = Math.ceil(this.axis.width);
    this.height = this.top + this.lanes.length * this.tall + 10;
  }

  x(step) {
    return this.axis.x.get(step);
  }

  y(lane) {
    return this.top + (this.lanes.indexOf(lane) + 0.5) * this.tall;
  }

  // Assigns each fault's label a row above the lanes.
  strips() {
    const faults = this.items.filter(({ kind }) => kind === "fault");
    const rows = packed(faults.map((fault) => {
      const [left, right] = this.extent(fault);
      return [left, Math.max(right, left + lengthOf(fault.text) * LETTER + 10)];
    }));
    return new Map(faults.map((fault, at) => [fault, rows[at]]));
  }

  // The horizontal extent of an item. A pending operation extends to the next in its lane, or to the edge.
  extent(item, next) {
    const left = this.x(item.begin);
    if (item.end > item.begin) return [left, this.x(item.end)];
    if (item.kind === "operation") return [left, next ? this.x(next.begin) : this.axis.width];
    return [left, left];
  }

  // The shape of each item that has one, from back to front.
  shapes() {
    const next = this.followers();
    const absences = this.absences();
    const labels = this.labels();
    const room = new LabelGrid();
    for (const [note, text] of labels) room.take(this.x(note.begin), this.y(note.lane) + 8, lengthOf(text) * LETTER, 14);
    if (!this.items.some(({ kind }) => kind === "message")) this.addSpareLabels(labels, room);
    const steps = this.items.filter(({ kind, lane }) => kind === "step" && lane >= 0);
    const height = ({ lane }) => (this.model.lanes[lane].isNode ? BAR / 2 : BAR); // above the points of an order
    const marks = new Map(steps.map((item) => [item, stepMarkOf(item, this.x(item.begin), this.y(item.lane), room, height(item))]));
    const drawn = this.items.map((item) => {
      const [left, right] = this.extent(item, next.get(item));
      if (item.kind === "fault") return [item, bandOf(item, left, right, this.faults.get(item), this)];
      if (item.kind === "operation") return [item, barOf(item, (room) => textOf(item, this.owners, Math.min(room, citedRoomOf(this.viewWidth))), left, right, this.y(item.lane))];
      if (item.kind === "note" && item.lane >= 0) return [item, pointOf(item, labels.get(item), left, absences.get(item), this.y(item.lane))];
      if (item.kind === "step") return [item, marks.get(item)];
      if (item.kind !== "message" || item.from < 0 || item.to < 0) return [item, null];
      return [item, this.message(item, left, right, room)];
    });
    return new Map(drawn.filter(([, shape]) => shape).sort(([one], [other]) => DEPTH.indexOf(one.kind) - DEPTH.indexOf(other.kind)));
  }

  message(item, left, right, room) {
    const [from, to] = [this.edge(item.from, item.to), this.edge(item.to, item.from)];
    const arrow = arrowOf(item, left, right, from, to);
    const name = nameOf(item, left, right, from, to, room);
    if (name) arrow.append(name);
    return arrow;
  }

  // The verdict's partial linearization, as a line through one point within each operation.
  order() {
    const some = this.items.filter(({ place }) => place).sort((one, other) => one.place - other.place);
    if (!some.length || !some.at(-1).isStuck || some[0].place !== 1 || some.at(-1).place !== some.length) return [];
    const next = this.followers();
    const extents = some.map((item) => this.extent(item, next.get(item)));
    const latest = extents.map(([, right]) => right - 10);
    for (let at = some.length - 2; at >= 0; at -= 1) latest[at] = Math.min(latest[at], latest[at + 1] - 20);
    let last = -Infinity;
    return orderOf(some.map((item, at) => {
      const [left, right] = extents[at];
      const wanted = item.isStuck ? right - 10 : Math.min(Math.max(left + 10, last + 20), Math.max(latest[at], last));
      last = Math.max(left, Math.min(wanted, right));
      return { x: last, y: this.y(item.lane) - BAR / 2 - 5 };
    }));
  }

  // Arrows touch the bar of a client, and the line of a node.
  edge(lane, other) {
    return this.model.lanes[lane].isNode ? this.y(lane) : this.y(lane) + Math.sign(this.y(other) - this.y(lane)) * (BAR / 2);
  }

  // The labels of notes, shortened to fit before the next one.
  labels() {
    const labels = new Map();
    const last = new Map();
    for (const note of this.labelGroups.keys()) {
      const before = last.get(note.lane);
      if (before) labels.set(before, shortened(labels.get(before), Math.floor((this.x(note.begin) - this.x(before.begin)) / LETTER)));
      labels.set(note, labelOf(this.labelGroups.get(note), this.viewWidth));
      last.set(note.lane, note);
    }
    return labels;
  }

  // Labels the other notes with their kinds, as far as there is room.
  addSpareLabels(labels, room) {
    for (const note of this.items) {
      if (note.kind !== "note" || isLabeled(note)) continue;
      const [x, width] = [this.x(note.begin), (lengthOf(note.type) + 1) * LETTER];
      if (x + width <= this.width && room.take(x, this.y(note.lane) + 8, width, 14)) labels.set(note, note.type);
    }
  }

  // The operation that follows each in its lane.
  followers() {
    const next = new Map();
    const last = new Map();
    for (const item of this.items) {
      if (item.kind !== "operation") continue;
      if (last.has(item.lane)) next.set(last.get(item.lane), item);
      last.set(item.lane, item);
    }
    return next;
  }

  // The end of each node's downtime: its restart, or the edge.
  absences() {
    const down = new Map();
    const until = new Map();
    for (const item of this.items) {
      if (item.kind !== "note") continue;
      if (down.has(item.lane)) until.set(down.get(item.lane), this.x(item.begin));
      down.delete(item.lane);
      if (item.type === "crash") down.set(item.lane, item);
    }
    for (const crash of down.values()) until.set(crash, this.axis.width);
    return until;
  }

  // The background: time ticks, phases and a line for each lane.
  lines() {
    const times = [];
    let free = 0;
    for (const step of this.axis.steps) {
      const x = this.x(step);
      if (x < free) continue;
      const text = timeOf(this.model, step);
      if (times.length && x + text.length * LETTER > this.width) break;
      free = x + text.length * LETTER + 26;
      times.push(svg("path", { class: "tick", d: `M${x} ${AXIS - 6}V${this.height}` }), svg("text", { class: "time", x, y: 12 }, text));
    }
    const phases = this.phases.flatMap(({ x, left, row, text }) => [
      svg("path", { class: "phase", d: `M${x} ${AXIS - 20 + row * PHASE}V${this.height}` }),
      svg("text", { class: "phase", x: left, y: 27 + row * PHASE }, text)]);
    const lanes = this.lanes.map((lane) => svg("path", {
      class: this.model.lanes[lane].isNode ? "lane node" : "lane", d: `M0 ${this.y(lane)}H${this.axis.width}` }));
    return [...times, ...phases, ...lanes];
  }

  // The start of each phase with its label, which is on the side that has room, in a row where it covers no other.
  placePhases() {
    const phases = this.items.filter(({ kind }) => kind === "phase").map(({ begin, text }) => {
      const x = this.x(begin);
      const width = lengthOf(text) * LETTER;
      const left = x + width + 8 > this.axis.width ? Math.max(0, x - 4 - width) : x + 4;
      return { x, left, right: left + width, text };
    });
    const rows = packed(phases.map(({ left, right }) => [left, right]));
    return phases.map((phase, at) => ({ ...phase, row: rows[at] }));
  }

  // An explanation names a process, and a message an address or a session. The lane of a client has both names.
  names() {
    return this.lanes.flatMap((lane) => {
      const { name } = this.model.lanes[lane];
      const owner = this.owners.get(lane);
      const lines = owner && name.startsWith("process ") ? [owner] : [...new Set([owner ?? name, name])];
      const top = this.y(lane) + 4 - 6 * (lines.length - 1);
      return lines.map((line, at) => svg("text", { class: at ? "alias" : null, x: 8, y: top + 12 * at }, shortened(line, NAME_MAX)));
    });
  }
}

// Keeps the label of a long bar in view while scrolling.
function follow(shape, from) {
  const [bar, text] = [shape.querySelector(".bar"), shape.querySelector("text")];
  if (!bar || !text?.textContent) return;
  const { x, width } = bar.getBBox();
  const most = x + width - lengthOf(text.textContent) * LETTER - 6;
  text.setAttribute("x", Math.max(x + 6, Math.min(from + 6, most)));
}

function lanesOf(item) {
  if (item.kind === "message") return [item.from, item.to];
  return item.kind === "fault" ? item.lanes : item.lane === undefined ? [] : [item.lane];
}
