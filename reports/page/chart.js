// A chart of latency and invocation rate over time, with bands for active faults.

const CHART_OPERATIONS_MIN = 40;
const COLUMNS = [24, 240];
const PER_COLUMN = 8;
const LATENCY = 110;
const RATE = 70;
const NAMED = 18;
const OUTCOME_NAMES = { ok: "ok", fail: "failed", info: "indeterminate" };

const counted = (number) => number.toLocaleString("en");
const secondsOf = (ns) => `${(ns / 1e9).toLocaleString("en", { minimumFractionDigits: 2, maximumFractionDigits: 2 })} s`;
const roughTimeOf = (model, ns) => (model.inSeconds ? secondsOf(ns) : `${counted(Math.round(ns / 1e6))} ms`);
const tookOf = (ns) => {
  const [unit, size] = [["s", 1e9], ["ms", 1e6], ["µs", 1e3], ["ns", 1]].find(([, most]) => ns >= most) || ["ns", 1];
  return `${(ns / size).toLocaleString("en", { maximumSignificantDigits: 3 })} ${unit}`;
};
const kindOf = ({ outcome }) => (["ok", "fail"].includes(outcome) ? outcome : "info");

// Whether the history has times and enough completed operations for a chart.
const hasChart = (model) => !!model.times && model.operations.length >= CHART_OPERATIONS_MIN && latenciesOf(model).length >= CHART_OPERATIONS_MIN / 2;

const latenciesOf = ({ times, operations }) => operations
  .filter(({ begin, end }) => end >= 0 && times[end] > times[begin])
  .map((operation) => ({ operation, at: times[operation.begin], took: times[operation.end] - times[operation.begin] }));

class Chart {
  constructor(model) {
    this.model = model;
    this.bins = binsOf(model);
    this.latencies = model.times ? latenciesOf(model) : [];
    this.top = NAMED;
    this.tall = this.latencies.length ? LATENCY + 14 : 0;
    this.floor = this.top + this.tall + RATE;
    this.paper = svg("svg", { class: "chart", height: this.floor + 26, "aria-hidden": "true" });
    const names = { ...OUTCOME_NAMES, ...(model.faults.length ? { band: "fault active" } : {}) };
    const key = html("ul", { class: "key" }, ...Object.entries(names).map(([name, text]) =>
      html("li", {}, svg("svg", { width: 12, height: 12, "aria-hidden": "true" }, svg("rect", { class: name, width: 12, height: 12 })), text)));
    this.figure = html("figure", { class: "over-time" }, html("figcaption", {}, this.caption()), this.paper, key);
    new ResizeObserver(() => this.draw()).observe(this.paper);
  }

  // A one-sentence summary of the chart.
  caption() {
    const { operations } = this.model;
    const many = `${counted(operations.length)} operations`;
    if (!this.latencies.length) return `Invocations over time, ${many} in total.`;
    const took = this.latencies.map((each) => each.took).sort((one, other) => one - other);
    const within = (share) => tookOf(took[Math.min(took.length - 1, Math.floor(share * took.length))]);
    return `${many} in ${roughTimeOf(this.model, this.bins.span)}. Latency: median ${within(0.5)}, 95th percentile ${within(0.95)}, maximum ${tookOf(took.at(-1))}.`;
  }

  x(step) {
    const { times } = this.model;
    return (((times ? times[step] : step) - this.bins.first) / this.bins.span) * this.width;
  }

  // Marks the range of steps that the diagram below shows.
  frame(from, to) {
    this.shown = [from, to];
    this.draw();
  }

  draw() {
    this.width = this.paper.clientWidth;
    if (!this.width) return;
    const [from, to] = this.shown || [];
    const here = this.shown ? [svg("path", { class: "here", d: `M${this.x(from)} ${this.top}V${this.floor + 4}H${Math.max(this.x(to), this.x(from) + 3)}V${this.top}` })] : [];
    this.paper.replaceChildren(...this.bands(), ...(this.latencies.length ? this.latencyPoints() : []), ...this.rates(), ...here, ...this.times());
  }

  bands() {
    let free = 0;
    return this.model.faults.flatMap(({ begin, end, text }) => {
      const [left, right] = [this.x(begin), this.x(Math.max(begin, end))];
      const band = svg("rect", { class: "band", x: left, y: this.top, width: Math.max(2, right - left), height: this.floor - this.top }, svg("title", {}, text));
      const room = Math.floor((this.width - Math.max(left, free)) / LETTER);
      if (left < free || room < 6) return [band];
      const name = shortened(text, Math.min(room, 28));
      free = left + lengthOf(name) * LETTER + 8;
      return [band, svg("text", { class: "bandname", x: left, y: this.top - 5 }, name)];
    });
  }

  // One point per completed operation, on a logarithmic latency scale.
  latencyPoints() {
    const took = this.latencies.map((each) => each.took);
    const low = Math.floor(Math.log10(took.reduce((least, each) => Math.min(least, each))));
    const high = Math.max(low + 1, Math.ceil(Math.log10(took.reduce((most, each) => Math.max(most, each)))));
    const y = (ns) => this.top + LATENCY * (1 - (Math.log10(ns) - low) / (high - low)) + 4;
    const cells = { ok: new Set(), fail: new Set(), info: new Set() };
    for (const { operation, at, took: long } of this.latencies) {
      const x = ((at - this.bins.first) / this.bins.span) * (this.width - 4) + 2;
      cells[kindOf(operation)].add(`M${Math.round(x)} ${Math.round(y(long))}h0`);
    }
    const every = Math.ceil((high - low) / 5);
    const lines = Array.from({ length: high - low + 1 }, (_, at) => low + at).filter((power) => (power - low) % every === 0);
    return [
      ...lines.map((power) => svg("path", { class: "grid", d: `M0 ${y(10 ** power)}H${this.width}` })),
      ...Object.entries(cells).map(([name, some]) => svg("path", { class: `dots ${name}`, d: [...some].join("") })),
      ...lines.map((power) => svg("text", { class: "scale", x: 2, y: y(10 ** power) - 3 }, tookOf(10 ** power))),
    ];
  }

  // The number of invocations in each time bin, stacked by outcome.
  rates() {
    const { counts } = this.bins;
    const most = Math.max(1, ...counts.map(([ok, fail, unknown]) => ok + fail + unknown));
    const per = this.width / counts.length;
    const bars = ["ok", "fail", "info"].map((name, at) => svg("path", { class: name, d: counts.map((some, column) => {
      const [below, mine] = [some.slice(0, at).reduce((sum, count) => sum + count, 0), some[at]];
      const [low, tall] = [this.floor - (RATE - 14) * (below / most), (RATE - 14) * (mine / most)];
      return mine ? `M${(column * per).toFixed(1)} ${low.toFixed(1)}v${(-tall).toFixed(1)}h${per.toFixed(2)}v${tall.toFixed(1)}z` : "";
    }).join("") }));
    const rate = this.model.times ? `${counted(Math.ceil((most * counts.length * 1e9) / this.bins.span))} per s` : `${counted(most)} per bin`;
    return [svg("path", { class: "grid", d: `M0 ${this.floor - RATE + 14}H${this.width}` }), ...bars,
      svg("text", { class: "scale", x: 2, y: this.floor - RATE + 11 }, rate)];
  }

  times() {
    const { bins, model } = this;
    const shares = this.width < 500 ? [0, 0.5, 1] : [0, 0.25, 0.5, 0.75, 1];
    return shares.map((share) => svg("text", {
      x: share * this.width, y: this.floor + 20, "text-anchor": share === 0 ? "start" : share === 1 ? "end" : "middle" },
      model.times ? roughTimeOf(model, bins.first + share * bins.span) : `event ${Math.round(share * model.last)}`));
  }
}

// Counts the invocations in equal time bins, by outcome: ok, fail, indeterminate.
function binsOf({ times, last, operations }) {
  const first = times ? times[0] : 0;
  const span = Math.max(1, (times ? times[last] : last) - first);
  const length = Math.max(COLUMNS[0], Math.min(COLUMNS[1], Math.round(operations.length / PER_COLUMN)));
  const counts = Array.from({ length }, () => [0, 0, 0]);
  for (const operation of operations) {
    const column = Math.floor((((times ? times[operation.begin] : operation.begin) - first) / span) * length);
    counts[Math.min(column, length - 1)][["ok", "fail", "info"].indexOf(kindOf(operation))] += 1;
  }
  return { first, span, counts };
}
