// Draws a dependency graph next to its list of edges: stacked operations, and a numbered arrow for each edge.

const PITCH = 56;
const BOX = 28;

function drawGraph(figure) {
  const edges = [...figure.querySelectorAll("li")].map((line) => [...line.querySelectorAll("b")].map((end) => end.textContent));
  const names = [...new Set(edges.flat())];
  const width = Math.max(...names.map((name) => lengthOf(shortened(name, 52)))) * LETTER + 24;
  const middle = (name) => names.indexOf(name) * PITCH + BOX / 2 + 2;
  const boxes = names.map((name) => svg("g", {},
    svg("rect", { x: 1, y: middle(name) - BOX / 2, width, height: BOX, rx: 4 }),
    svg("text", { x: 12, y: middle(name) + 4 }, shortened(name, 52))));
  const taken = new Map();
  const arrows = edges.map(([before, after], at) => {
    const [from, to] = [middle(before), middle(after)];
    const parallel = taken.get(`${before} ${after}`) || 0;
    taken.set(`${before} ${after}`, parallel + 1);
    if (to - from === PITCH) return arrowDown(30 + 34 * parallel, from + BOX / 2, to - BOX / 2, at + 1);
    return arrowRound(width, from, to, 26 + 13 * Math.abs(to - from) / PITCH + 12 * parallel, at + 1);
  });
  const room = width + 40 + 13 * names.length + 24;
  figure.querySelector("ol").before(svg("svg", { width: room, height: names.length * PITCH - BOX + 4, viewBox: `0 0 ${room} ${names.length * PITCH - BOX + 4}`, "aria-hidden": "true" }, ...arrows, ...boxes));
}

const arrowDown = (x, from, to, number) => svg("g", { class: "edge" },
  svg("path", { d: `M${x} ${from}V${to - 2}` }), svg("path", { class: "tip", d: `M${x} ${to}l-4 -7h8Z` }), ...numbered(x, (from + to) / 2 - 2, number));

function arrowRound(x, from, to, reach, number) {
  const [begin, end] = from < to ? [from + 6, to - 6] : [from - 6, to + 6];
  return svg("g", { class: "edge" }, svg("path", { d: `M${x} ${begin}C${x + reach} ${begin} ${x + reach} ${end} ${x + 4} ${end}` }),
    svg("path", { class: "tip", d: `M${x} ${end}l7 -4v8Z` }), ...numbered(x + reach * 0.75, (begin + end) / 2, number));
}
