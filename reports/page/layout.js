// Horizontal layout. By default the time axis stretches to fit labels and compresses idle periods. It can also be drawn
// to scale.

const GAP = 11;
const LETTER = 6.6;
const LABEL_MAX = 30;
const CITED_LABEL_MAX = 60;
const NAMED_MAX = 40;

// Text width in columns: wide characters take two, combining marks none.
const WIDE = /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\u{1f300}-\u{1faff}\u{20000}-\u{3fffd}]/u;
const MARK = /[\p{Mn}\u2066-\u2069]/u;
const roomOf = (letter) => (WIDE.test(letter) ? 2 : MARK.test(letter) ? 0 : 1);
const lengthOf = (text) => (/^[ -~]*$/.test(text) ? text.length : [...text].reduce((sum, letter) => sum + roomOf(letter), 0));

function shortened(text, most) {
  if (lengthOf(text) <= most) return text;
  let room = most - 1;
  const left = [...text].filter((letter) => (room -= roomOf(letter)) >= 0).join("");
  const isOpen = left.lastIndexOf("\u2068") > left.lastIndexOf("\u2069");
  return `${left}${isOpen ? "\u2069" : ""}…`;
}

// The label of an operation, in at most `room` columns. A result gives way only if it needs over half of them.
// A lane is named after one of its processes, so the operation of any other has its process in front.
function textOf(operation, owners, room = Infinity) {
  const { at, columns, lane } = operation;
  const who = clientOf(operation) === owners.get(lane) ? "" : `${columns.processes[columns.process[at]]}: `;
  const call = callOf(operation);
  const result = summaryOf(operation).slice(call.length);
  const start = shortened(`${who}${call}`, Math.max(Math.ceil(room / 2), room - lengthOf(result)));
  return shortened(`${start}${result}`, room);
}

// The process after which each lane is named: the last one that the anomaly cites, or else the first one.
function ownersOf(items) {
  const owners = new Map();
  for (const item of items) if (item.kind === "operation" && (item.marked || !owners.has(item.lane))) owners.set(item.lane, clientOf(item));
  return owners;
}

// The columns for the label of a cited item, which must fit in a view of this width.
const citedRoomOf = (width) => Math.min(CITED_LABEL_MAX, Math.floor((width - 50) / LETTER));

// Notes that get a label. Simultaneous notes share one label, placed at the first.
const isLabeled = (note) => note.marked || ["leads", "crash", "restart", "decided"].includes(note.type);

// A cited note has its values in its label, which it shares only with the cited notes of the same step.
function labelOf(notes, width) {
  const cited = notes.filter(({ marked }) => marked);
  if (cited.length) return shortened(cited.map(({ text }) => text).join(", "), citedRoomOf(width));
  return shortened(notes.map(({ type }) => type).join(", "), LABEL_MAX);
}

function labelGroupsOf(model, items) {
  const labelGroups = new Map();
  const last = new Map();
  // A cited note comes first in its step, so that the label has its color.
  for (const note of items.toSorted((one, other) => one.begin - other.begin || !!other.marked - !!one.marked)) {
    if (note.kind !== "note" || !isLabeled(note)) continue;
    const first = last.get(note.lane);
    const isSimultaneous = first && model.times && model.times[first.begin] === model.times[note.begin];
    const isSame = isSimultaneous && (first.begin === note.begin || !(first.marked || note.marked));
    if (!isSame) last.set(note.lane, note);
    labelGroups.set(last.get(note.lane), [...(labelGroups.get(last.get(note.lane)) || []), note]);
  }
  return labelGroups;
}

// The width that an item needs. Messages get space for their names only if there are few.
function widthOf(item, owners, width, isNamed) {
  if (item.kind === "operation") return lengthOf(textOf(item, owners, item.marked ? citedRoomOf(width) : LABEL_MAX)) * LETTER + 16;
  if (item.kind === "message") return isNamed ? lengthOf(item.type) * LETTER + 24 : 16;
  return 0;
}

// The spans that need space: items until they end; pending operations and labels until the next one in their lane.
function spansOf({ items, labelGroups, owners }, width) {
  const isNamed = items.filter(({ kind }) => kind === "message").length <= NAMED_MAX;
  const spans = [];
  const open = new Map();
  for (const item of items) {
    const place = item.kind === "operation" ? item.lane : labelGroups.has(item) ? `notes of ${item.lane}` : null;
    if (item.end > item.begin) spans.push([item.begin, item.end, widthOf(item, owners, width, isNamed)]);
    if (place === null) continue;
    const before = open.get(place);
    if (before) spans.push([before.begin, item.begin, before.room]);
    const room = item.kind === "note" ? lengthOf(labelOf(labelGroups.get(item), width)) * LETTER + 12 : item.end < 0 ? widthOf(item, owners, width) : 0;
    open.set(place, { begin: item.begin, room });
  }
  const faults = items.filter(({ kind }) => kind === "fault").map(({ begin, text }) => ({ begin, room: lengthOf(text) * LETTER }));
  return { spans, rest: [...open.values(), ...faults] };
}

// Groups steps with the same time, unless an operation both begins and ends in the group, or a label would cover another.
function momentsOf({ model, items, labelGroups }, steps) {
  const begins = new Map(items.filter(({ kind, end }) => kind === "operation" && end >= 0).map(({ begin, end }) => [end, begin]));
  const labeled = new Map();
  for (const { lane, begin } of labelGroups.keys()) {
    if (labeled.has(lane)) begins.set(begin, labeled.get(lane));
    labeled.set(lane, begin);
  }
  const moments = [];
  for (const step of steps) {
    const last = moments.at(-1);
    const isSame = last && model.times && model.times[last[0]] === model.times[step] && !(begins.get(step) >= last[0]);
    if (isSame) last.push(step);
    else moments.push([step]);
  }
  return moments;
}

// Returns the horizontal position of each step in pixels, and the total width.
function axisOf(sheet, { width, zoom, isToScale }) {
  const { model, items } = sheet;
  const steps = [...new Set(items.flatMap(({ begin, end }) => (end > begin ? [begin, end] : [begin])))].sort((a, b) => a - b);
  const time = (step) => (model.times ? model.times[step] : step);
  if (isToScale) {
    const [first, last] = [time(steps[0]), time(steps[steps.length - 1])];
    const per = (width * zoom - 60) / Math.max(1, last - first);
    return { x: new Map(steps.map((step) => [step, 12 + (time(step) - first) * per])), steps, width: width * zoom };
  }
  const { spans, rest } = spansOf(sheet, width);
  const ending = new Map();
  for (const span of spans) ending.set(span[1], [...(ending.get(span[1]) || []), span]);
  const moments = momentsOf(sheet, steps);
  const pauses = moments.slice(1).map(([step], at) => time(step) - time(moments[at][0]));
  const usual = [...pauses].sort((a, b) => a - b)[Math.floor(pauses.length / 2)] || 1;
  const x = new Map();
  let here = 12;
  moments.forEach((moment, at) => {
    if (at) here += GAP * (1 + Math.min(3, Math.log2(1 + pauses[at - 1] / usual) / 2));
    for (const step of moment) {
      for (const [begin, , room] of ending.get(step) || []) if (begin < moment[0]) here = Math.max(here, x.get(begin) + room);
    }
    for (const step of moment) x.set(step, here);
  });
  const end = Math.max(here + 24, ...rest.map(({ begin, room }) => x.get(begin) + room + 12));
  const factor = Math.max(1, width / end) * zoom;
  for (const [step, place] of x) x.set(step, place * factor);
  return { x, steps, width: end * factor };
}

// Packs spans into rows without overlap, and returns the row of each.
function packed(spans) {
  const ends = [];
  return spans.map(([left, right]) => {
    const free = ends.findIndex((end) => end + 4 < left);
    const row = free < 0 ? ends.length : free;
    ends[row] = right;
    return row;
  });
}
