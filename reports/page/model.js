// Unpacks the data of `drawing.py`, and formats its items as text.

const OUTCOMES = ["pending", "ok", "fail", "info"];

const summed = (differences) => {
  let sum = 0;
  return differences.map((more) => (sum += more));
};

// The operations, messages and notes of a history, each with its start and end step (-1 if it has no end).
function modelOf(data) {
  const times = data.times && summed(data.times);
  const model = {
    lanes: data.lanes.map((name, at) => ({ name, isNode: at >= data.lanes.length - data.nodes })),
    times,
    inSeconds: data.inSeconds,
    areTimesSteps: data.record?.isTimed === false,
    last: data.steps - 1,
    event: (step) => (data.events ? data.events[step] : step),
    operations: operationsOf(data.operations),
    messages: data.messages.map(([from, to, begin, end, type, body, lost, sent]) => ({
      kind: "message", from, to, begin, end, sent,
      type: data.texts[type], body: data.texts[body], lost: lost < 0 ? "" : data.texts[lost],
    })),
    notes: data.notes.map(([begin, lane, type, text, marked]) => ({
      kind: "note", begin, end: begin, lane, type: data.texts[type], text: data.texts[text], marked: !!marked,
    })),
    faults: data.faults.map(([text, begin, end, lanes]) => ({ kind: "fault", text, begin, end, lanes })),
    phases: data.phases.map(([text, begin]) => ({ kind: "phase", text, begin, end: begin })),
  };
  model.violation = data.violation && violationOf(model, ...data.violation);
  return model;
}

const itemsOf = ({ operations, messages, notes, faults, phases }) => [...operations, ...messages, ...notes, ...faults, ...phases];
const lastStepOf = ({ begin, end }) => Math.max(begin, end);

// The item that `drawing.py` names. The end of a history is its last operation or note, if it has one.
function violationOf(model, list, at) {
  if (list !== "end") return model[list][at];
  const items = [...model.operations, ...model.notes];
  return (items.length ? items : itemsOf(model)).reduce((last, item) => (last && lastStepOf(last) > lastStepOf(item) ? last : item), null);
}

function operationsOf(columns) {
  const begins = summed(columns.begin);
  const marked = new Set(columns.marked);
  const places = new Map((columns.order || []).map((at, place) => [at, place + 1]));
  return begins.map((begin, at) => ({
    kind: "operation", at, columns, begin,
    end: columns.span[at] ? begin + columns.span[at] : -1,
    lane: columns.lane[at],
    outcome: OUTCOMES[columns.outcome[at]],
    marked: marked.has(at),
    place: places.get(at) || 0,
    isStuck: places.size > 0 && places.get(at) === places.size,
  }));
}

// `write("x",7)`, or for a transaction `T1 r("x") -> 7, w("y", 8)`
function callOf({ columns, at }) {
  const parts = [columns.key[at], columns.argument[at]].filter((code) => code >= 0).map((code) => columns.values[code]);
  if (columns.areTransactions) return `${columns.names[at] || ""} ${parts.join(": ")}`.trim();
  return `${columns.actions[columns.action[at]]}(${parts.join(", ")})`;
}

// `7`, `ok`, `fail`, `?`
function resultOf({ columns, at, outcome }) {
  if (outcome === "ok") return columns.result[at] < 0 ? "ok" : columns.values[columns.result[at]];
  return outcome === "fail" ? "fail" : "?";
}

// The call with its result. A committed transaction has its results in the call.
function summaryOf(operation) {
  const isComplete = operation.columns.areTransactions && operation.outcome === "ok";
  return isComplete ? callOf(operation) : `${callOf(operation)} → ${resultOf(operation)}`;
}

// `process 3`, or for a service `c3`
const clientOf = ({ columns, at }) => columns.clients?.[columns.process[at]] ?? `process ${columns.processes[columns.process[at]]}`;

function keyOf({ columns, at }) {
  return columns.key[at] < 0 ? "" : columns.values[columns.key[at]];
}

function timeOf(model, step) {
  if (!model.times) return `event ${model.event(step)}`;
  if (model.areTimesSteps) return `step ${model.times[step]}`;
  // Seconds are rounded down, as in the events of a service.
  return model.inSeconds ? `${(Math.floor(model.times[step] / 1e3) / 1e6).toFixed(6)}s` : durationOf(model.times[step]);
}

const durationOf = (ns) => `${(ns / 1e6).toLocaleString("en", { maximumFractionDigits: 3 })} ms`;

// Returns a heading and the named details of an item.
function detailsOf(model, item) {
  const who = (lane) => (lane < 0 ? "unknown" : model.lanes[lane].name);
  const when = timeOf(model, item.begin);
  const until = item.end >= 0 && item.end !== item.begin ? ` to ${timeOf(model, item.end)}` : "";
  if (item.kind === "operation") {
    const { columns, at } = item;
    const events = item.end < 0 ? `${model.event(item.begin)}` : `${model.event(item.begin)} to ${model.event(item.end)}`;
    return [summaryOf(item), {
      outcome: item.outcome + (item.marked ? ", part of the anomaly" : ""),
      ...(item.place ? { order: item.isStuck ? "no order allows this result" : `position ${item.place} in a possible order` } : {}),
      who: clientOf(item),
      ...(columns.node && columns.node[at] >= 0 ? { node: columns.nodes[columns.node[at]] } : {}),
      ...(at in columns.errors ? { error: columns.errors[at] } : {}),
      when: when + until, events,
    }];
  }
  if (item.kind === "message") {
    const fate = item.end >= 0 ? {} : { fate: item.lost ? `lost: ${item.lost}` : "still in flight at the end of the run" };
    return [item.type, { who: `${who(item.from)} to ${who(item.to)}`, ...fate, when: when + until, body: item.body }];
  }
  if (item.kind === "note") return [item.text, { who: who(item.lane), when, ...(item.marked ? { mark: "part of the anomaly" } : {}) }];
  return [item.text, { what: item.kind, when: when + until }];
}

// Returns a one-line description of a step.
function describeStep(model, { item, ends }) {
  const who = (lane) => (lane < 0 ? "unknown" : model.lanes[lane].name);
  if (item.kind === "operation") return `${clientOf(item)}: ${callOf(item)}${ends ? ` completes: ${resultOf(item)}` : ""}`;
  if (item.kind === "message") {
    if (ends) return `${who(item.to)} receives ${item.type} from ${who(item.from)}`;
    return `${who(item.from)} sends ${item.type} to ${who(item.to)}${item.lost ? `; lost: ${item.lost}` : ""}`;
  }
  if (item.kind === "note") return `${who(item.lane)}: ${item.text}`;
  return `${item.text}${ends ? " ends" : ""}`;
}
