// The SVG shapes of a diagram.

const AXIS = 36;
const PHASE = 13;
const STRIP = 22;
const LANE = 48;
const LOW = 32;
const BAR = 24;

function svg(name, attributes = {}, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) if (value !== null) element.setAttribute(key, value);
  element.append(...children);
  return element;
}

function html(name, attributes = {}, ...children) {
  const element = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith("on")) element.addEventListener(key.slice(2), value);
    else if (value !== null && value !== false) element.setAttribute(key, value === true ? "" : value);
  }
  element.append(...children);
  return element;
}

// The parts of a sentence, with the names in backticks as code.
function withCode(text) {
  return text.split(/`(\w+)`/).map((part, at) => (at % 2 ? html("code", {}, part) : part));
}

// An operation as a bar, with the label for its number of columns. An indeterminate one is open on the right.
function barOf(item, labelFor, left, right, y) {
  const isOpen = item.end < 0 || item.outcome === "info";
  const width = Math.max(3, right - left - 2);
  const [top, bottom, bend] = [y - BAR / 2, y + BAR / 2, Math.min(4, width / 2)];
  const outline = isOpen
    ? `M${left + width} ${top}H${left + bend}Q${left} ${top} ${left} ${top + bend}V${bottom - bend}Q${left} ${bottom} ${left + bend} ${bottom}H${left + width}`
    : `M${left + bend} ${top}H${left + width - bend}Q${left + width} ${top} ${left + width} ${top + bend}V${bottom - bend}Q${left + width} ${bottom} ${left + width - bend} ${bottom}H${left + bend}Q${left} ${bottom} ${left} ${bottom - bend}V${top + bend}Q${left} ${top} ${left + bend} ${top}Z`;
  const room = Math.floor((width - 10) / LETTER);
  const text = svg("text", { x: left + 6, y: y + 4 }, room > 2 ? labelFor(room) : "");
  return svg("g", { class: `operation ${item.outcome.replace(" ", "-")}${item.marked ? " marked" : ""}` },
    svg("path", { class: "bar", d: outline }), text);
}

// A message as an arrow. A lost one ends midway with a cross, and one that is still in flight with an open tip.
function arrowOf(item, left, right, from, to) {
  const arrives = item.end >= 0;
  const [x, y] = arrives ? [right, to] : [left + 18, from + (to - from) * 0.45];
  const angle = Math.atan2(y - from, x - left);
  const back = (turn, size) => `${x - size * Math.cos(angle + turn)} ${y - size * Math.sin(angle + turn)}`;
  const fate = arrives ? "delivered" : item.lost ? "lost" : "in-flight";
  const tip = svg("path", {
    delivered: { class: "tip", d: `M${x} ${y}L${back(0.35, 8)}L${back(-0.35, 8)}Z` },
    lost: { class: "cross", d: `M${x - 4} ${y - 4}L${x + 4} ${y + 4}M${x + 4} ${y - 4}L${x - 4} ${y + 4}` },
    "in-flight": { class: "open", d: `M${back(0.5, 7)}L${x} ${y}L${back(-0.5, 7)}` },
  }[fate]);
  const line = `M${left} ${from}L${x} ${y}`;
  return svg("g", { class: `message ${fate}` }, svg("path", { class: "near", d: line }), svg("path", { d: line }), tip);
}

// The name of a message, at the first position along its arrow that overlaps no other label.
function nameOf(item, left, right, from, to, room) {
  const width = lengthOf(item.type) * LETTER;
  const reach = item.end >= 0 ? 1 : 0.45;
  for (const share of [0.5, 0.3, 0.7, 0.15, 0.85]) {
    const [x, y] = [left + (right - left) * share * reach + 5, from + (to - from) * share * reach + 3];
    if (room.take(x, y - 10, width + LETTER, 13)) return svg("text", { class: "type", x, y }, item.type);
  }
  return null;
}

// The occupied label areas, indexed by a coarse grid.
class LabelGrid {
  constructor() {
    this.cells = new Map();
  }

  take(left, top, width, height) {
    const cells = [];
    for (let cell = Math.floor(left / 100); cell <= Math.floor((left + width) / 100); cell += 1) cells.push(cell);
    const isTaken = cells.some((cell) => (this.cells.get(cell) || []).some(([x, y, wide, tall]) =>
      left < x + wide && x < left + width && top < y + tall && y < top + height));
    if (isTaken) return false;
    for (const cell of cells) this.cells.set(cell, [...(this.cells.get(cell) || []), [left, top, width, height]]);
    return true;
  }
}

// A partial linearization up to the operation that cannot extend it: the line, drawn behind the operations, and its
// points.
function orderOf(points) {
  const line = (some) => some.map(({ x, y }, at) => `${at ? "L" : "M"}${x} ${y}`).join("");
  const last = points.at(-1);
  return [
    svg("g", { class: "order" }, svg("path", { d: line(points.slice(0, -1)) }), svg("path", { class: "stuck way", d: line(points.slice(-2)) })),
    svg("g", { class: "order" }, ...points.slice(0, -1).flatMap(({ x, y }, at) => numbered(x, y, at + 1)), ...barred(last.x, last.y)),
  ];
}

const numbered = (x, y, number) => [svg("circle", { cx: x, cy: y, r: 7 }), svg("text", { x, y: y + 4, "text-anchor": "middle" }, `${number}`)];
const barred = (x, y) => [svg("circle", { class: "stuck", cx: x, cy: y, r: 7 }), svg("path", { class: "stuck", d: `M${x - 4} ${y - 4}L${x + 4} ${y + 4}M${x + 4} ${y - 4}L${x - 4} ${y + 4}` })];

// A note as a point on its node's line, with an optional label. After a crash the line is dashed until `back`.
function pointOf(item, label, x, back, y) {
  const group = svg("g", { class: `note${item.type === "crash" ? " crash" : ""}${item.marked ? " marked" : ""}` }, svg("circle", { class: "near", cx: x, cy: y, r: 8 }));
  if (back > x) group.prepend(...["gone", "dead"].map((name) => svg("path", { class: name, d: `M${x} ${y}H${back}` })));
  group.append(item.type === "crash"
    ? svg("path", { d: `M${x - 5} ${y - 5}L${x + 5} ${y + 5}M${x + 5} ${y - 5}L${x - 5} ${y + 5}` })
    : svg("circle", { cx: x, cy: y, r: item.marked ? 4.5 : 2.5 }));
  if (label) group.append(svg("text", { x: x - 3, y: y + 18 }, label));
  return group;
}

// A recorded step as a tick on its lane. A step that matters also has its number, if there is room.
function stepMarkOf(item, x, y, room, height = BAR / 2) {
  const group = svg("g", { class: item.isKey ? "recorded matters" : "recorded" },
    svg("circle", { class: "near", cx: x, cy: y, r: 6 }), svg("path", { d: `M${x} ${y - (item.isKey ? height : 3)}V${y + 3}` }));
  const width = `${item.number}`.length * LETTER;
  if (item.isKey && room.take(x - width / 2, y - height - 12, width, 12)) group.append(svg("text", { x, y: y - height - 2, "text-anchor": "middle" }, `${item.number}`));
  return group;
}

// A fault as a band over the affected lanes, with its name above.
function bandOf(item, left, right, row, sheet) {
  const top = sheet.axisHeight + row * STRIP;
  const hit = item.lanes.length ? item.lanes.map((lane) => [sheet.y(lane) - sheet.tall / 2, sheet.tall]) : [[top + STRIP, sheet.height - top - STRIP]];
  const bands = hit.map(([from, size]) => svg("rect", { class: "band", x: left, y: from, width: right - left, height: size }));
  return svg("g", { class: "fault" }, ...bands,
    svg("rect", { class: "name bar", x: left, y: top + 2, width: Math.max(right - left, 5), height: STRIP - 5, rx: 2 }),
    svg("text", { x: left + 6, y: top + 14 }, item.text));
}
