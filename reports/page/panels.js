// The panels of the debugger that describe the current step: its input and effects, its source, and the nodes.
// `view` is the `Debugger`. Every value from the run is inserted as a text node.

const ROWS_MAX = 12;

// A button that goes to a step. `key` identifies it, so that it keeps the focus when the panels are rebuilt.
function stepLink(view, number, text = `step ${number}`, key = text) {
  return html("button", { type: "button", class: "link", "data-key": key, title: `Go to step ${number}`, onclick: () => view.jump(number) }, text);
}

// A list of at most `ROWS_MAX` rows, with a button for the others. `isKept` selects the rows to show first.
function limitedList(view, key, entries, render, isKept = () => false) {
  const isCut = entries.length > ROWS_MAX && !view.expanded.get(`all ${key}`);
  const kept = new Set(isCut ? [...entries.filter(isKept), ...entries.toReversed()].slice(0, ROWS_MAX) : entries);
  const more = html("button", { type: "button", class: "link", onclick: () => view.expand(`all ${key}`, true) }, `${counted(entries.length - kept.size)} more`);
  return html("ul", {}, ...(isCut ? [html("li", { class: "more" }, more)] : []), ...entries.filter((entry) => kept.has(entry)).map(render));
}

const titled = (title, content) => [html("h4", {}, title), content];
const scrollingRegion = (label, ...content) => html("div", { tabindex: 0, role: "region", "aria-label": label, "data-key": label }, ...content);

// --- the input, changes and effects

function stepPanel(view, step) {
  const { record } = view;
  const location = ({ line, isGuess }) => {
    if (!line) return [];
    const onclick = () => view.showLine(line);
    return [" ", html("button", { type: "button", class: "link location", onclick }, `${record.functions[line[0]].file.split("/").at(-1)}:${line[1]}${isGuess ? "?" : ""}`)];
  };
  const changeRow = (change) => html("li", {}, html("code", {}, change.text), ...location(change));
  const effectRow = (effect, call = step) => html("li", { class: effect.kind === "raise" ? "raise" : null },
    html("code", {}, effect.text), ...location(effect), ...outcomeOf(view, step, effect, call));
  const waiting = limitedList(view, "waiting", step.waiting, ({ call, effect }) => effectRow(effect, call));
  const { changes = [], effects = [] } = step;
  const changeList = changes.length ? titled("Changes", html("ul", {}, ...changes.map(changeRow))) : [];
  const effectList = effects.length ? titled("Effects", html("ul", {}, ...effects.map((effect) => effectRow(effect)))) : [];
  const input = [
    ...(step.message === undefined ? [] : [html("code", {}, record.messages[step.message].text), " "]),
    ...(step.cause ? [html("span", { class: "outcome" }, step.message === undefined ? "caused by " : "sent in ", stepLink(view, step.cause))] : []),
  ];
  return [
    html("h3", {}, `${step.number}. ${step.text}`),
    ...(step.number === record.suspect?.step ? [html("p", { class: "suspicion" }, ...withCode(record.suspect.text))]
      : step.reasons.map((reason) => html("p", { class: "reason" }, ...withCode(`This call ${reason}.`)))),
    ...(step.number === record.violation ? [html("p", { class: "violation" }, "The counterexample ends here.")] : []),
    ...(input.length ? titled("Input", html("p", {}, ...input)) : []),
    ...(step.kind === "start" ? [...effectList, ...changeList] : [...changeList, ...effectList]), // a start sets every field
    ...(step.waiting.length ? titled("Effects that were waiting", waiting) : []),
    ...(step.isCall && !changes.length && !effects.length ? [html("p", { class: "outcome" }, "No changes or effects were recorded.")] : []),
  ];
}

function outcomeOf(view, step, { outcome, applied, message }, call) {
  const parts = call === step ? [] : [["from ", stepLink(view, call.number)]];
  if (applied && applied !== step.number) parts.push(["waits until ", stepLink(view, applied)]);
  for (const number of view.record.messages[message]?.deliveries ?? []) parts.push(["handled in ", stepLink(view, number)]);
  if (outcome) parts.push([html("b", {}, outcome)]);
  return parts.flatMap((part) => [" ", html("span", { class: "outcome" }, ...part)]);
}

// --- the source

// The functions that ran, in order. Those without a change or effect are folded, unless no function has one.
// A step that is not a call has the source of the last call whose effects waited for it.
function sourcePanel(view, step) {
  const { record } = view;
  const call = step.isCall ? null : step.waiting.at(-1)?.call;
  if (call) return [html("p", { class: "outcome" }, "This step is not a handler call. The source is that of ", stepLink(view, call.number), "."), ...sourcePanel(view, call)];
  const marks = new Map();
  const mark = (line, text) => line && marks.set(`${line}`, new Set(marks.get(`${line}`)).add(text));
  const changes = step.kind === "start" && step.effects ? [] : step.changes ?? []; // a start's many changes would hide its effects
  for (const { line, isGuess, path = ["self"] } of changes) mark(line, `${isGuess ? "may change" : "changes"} ${path[0].replace(/^\./, "")}`);
  for (const { line, kind } of step.effects ?? []) mark(line, kind.replace("_", " "));
  const suspected = step.number === record.suspect?.step ? record.suspect.line : null;
  mark(suspected, record.suspect?.label);
  const lines = record.lineLists[step.ran] ?? [];
  const ran = new Set(lines.map(String));
  if (!lines.length) return [html("p", { class: "outcome" }, step.isCall ? "No source lines were recorded for this call." : "This step is not a handler call.")];
  return [...new Set(lines.map(([index]) => index))].map((index) => {
    const { name, file, first, lines: texts } = record.functions[index];
    const indent = texts[0]?.search(/\S|$/) ?? 0;
    const rows = texts.map((text, offset) => {
      const key = `${[index, first + offset]}`;
      const note = marks.has(key) ? [html("em", {}, [...marks.get(key)].join(", "))] : [];
      const depth = text.search(/\S|$/);
      const code = html("code", {}, text.slice(Math.min(indent, depth)), ...note);
      code.style.setProperty("--hanging", `${Math.max(0, depth - indent) + 2}ch`);
      return html("div", { class: marks.has(key) ? "line ran acts" : ran.has(key) ? "line ran" : "line", "data-line": key },
        html("span", {}, `${first + offset}`), code);
    });
    rows.find((row) => row.dataset.line === `${suspected}`)?.classList.add("suspected");
    const open = !marks.size || rows.some((row) => row.classList.contains("acts"));
    return html("details", { open }, html("summary", {}, html("b", {}, name), ` ${file}:${first}`), ...rows);
  });
}

// --- the nodes

// A card for each node, for the client of the current step, and for the network.
function nodeCards(view, step) {
  const states = view.cluster.after(step.number);
  const addresses = view.model.lanes.filter(({ isNode }) => isNode).map(({ name }) => name);
  if (step.node && !addresses.includes(step.node)) addresses.push(step.node);
  return [...addresses.map((address) => nodeCard(view, step, address, states.get(address))), networkCard(view, step)];
}

function nodeCard(view, step, address, state) {
  const isCurrent = address === step.node;
  const move = (text, name, direction) => html("button", {
    type: "button", "aria-label": `${name} step of ${address}`, title: `${name} step of ${address}`, "data-key": `${name} ${address}`,
    onclick: () => view.move(direction, ({ node }) => node === address),
  }, text);
  const status = !state ? "not started" : state.isUp ? "" : "down";
  const memory = scrollingRegion(`Memory of ${address}`, ...memoryOf(view, step, address, state?.memory));
  const body = scrollingRegion(`Timers and disk of ${address}`);
  const expiry = (time) => (view.record.isTimed ? `at ${durationOf(time)}` : "pending");
  for (const [part, title, format] of [["timers", "Timers", expiry], ["unsynced", "Disk, not synced"], ["synced", "Disk, synced"]]) {
    const removed = isCurrent ? (step[part] ?? []).filter(([, value]) => value === null).map(([key]) => key) : [];
    if (!state?.[part].size && !removed.length) continue;
    const list = fieldList(view, step, [address, part], [...state[part]], format);
    list.append(...removed.slice(0, ROWS_MAX).map((key) => removedRow(key, part === "synced" ? "is erased" : "is no longer pending")));
    body.append(html("div", { class: part }, ...titled(title, list)));
  }
  return html("section", { class: isCurrent ? "state current" : "state", "data-node": address },
    html("header", {}, html("h3", {}, address), html("b", {}, status), move("‹", "Previous", -1), move("›", "Next", 1)), memory, body);
}

function memoryOf(view, step, address, memory) {
  if (!memory?.items?.size) return [];
  const changing = view.changingFields;
  const fields = [...memory.items];
  const constants = fields.filter(([segment]) => !changing.has(segment));
  const key = `constants ${address}`;
  const isOpen = view.expanded.get(key) ?? constants.length === fields.length;
  const toggle = html("button", { type: "button", class: "link", "aria-expanded": `${isOpen}`, "data-key": key, onclick: () => view.expand(key, !isOpen) },
    `${constants.length} set only at the start`);
  const rows = (some) => some.map((entry) => fieldRow(view, step, [address], entry));
  return titled("Memory", html("ul", { class: "memory" },
    ...rows(fields.filter(([segment]) => changing.has(segment))), ...removedFields(step, [address]),
    ...(constants.length ? [html("li", { class: "more" }, toggle)] : []), ...rows(isOpen ? constants : [])));
}

function fieldList(view, step, path, entries, format) {
  const render = (entry) => fieldRow(view, step, path, entry, format);
  return limitedList(view, path.join("\n"), entries, render, ([, field]) => field.changed === step.number);
}

// A field's name goes to the step that last changed it. If that is the current step, it goes to the change before.
function fieldRow(view, step, parent, [segment, field], format = (text) => text) {
  const path = [...parent, segment];
  const key = path.join("\n");
  const isChanged = field.changed === step.number;
  const target = isChanged ? field.earlier ?? field.changed : field.changed;
  const row = html("li", { class: "field" }, stepLink(view, target, segment.replace(/^\.(?!\.)/, ""), key), " ");
  const isOpen = !!field.items?.size && (view.expanded.get(key) ?? changesIn(step, path).length > 0);
  row.classList.toggle("changed", isChanged && !isOpen);
  if (field.items?.size) {
    const attributes = { type: "button", class: "twist", "aria-expanded": `${isOpen}`, "aria-label": `Parts of ${segment}`, "data-key": `parts ${key}` };
    row.prepend(html("button", { ...attributes, onclick: () => view.expand(key, !isOpen) }, isOpen ? "▾" : "▸"));
  }
  if (isOpen) {
    row.append(fieldList(view, step, path, [...field.items]));
    row.lastChild.append(...removedFields(step, path));
    return row;
  }
  if (segment.startsWith("{")) return row; // the name of a set's member is its value
  if (field.items && !isChanged) row.classList.add("preview");
  if (isChanged && field.old !== undefined && field.old !== field.text) row.append(html("del", {}, format(field.old)), " ");
  row.append(html(isChanged ? "ins" : "span", {}, field.items ? shortened(previewOf(field), PREVIEW_MAX) : format(field.text)));
  return row;
}

// The changes of a step inside the value with this address and path.
function changesIn(step, [address, ...segments]) {
  const isInside = ({ path = [] }) => path.length > segments.length && segments.every((segment, at) => segment === path[at]);
  return address === step.node ? (step.changes ?? []).filter(isInside) : [];
}

function removedFields(step, path) {
  const removed = changesIn(step, path).filter((change) => change.new === undefined && change.path.length === path.length);
  return removed.slice(0, ROWS_MAX).map((change) => removedRow(change.path.at(-1), "is removed"));
}

const removedRow = (name, text) => html("li", { class: "field changed" }, html("del", {}, name), ` ${text}`);

function networkCard(view, step) {
  const messages = inFlightAfter(view.record, step.number);
  const row = ({ sender, to, text, step: sent, left, deliveries = [], fate }) => {
    const delivery = deliveries.find((number) => number > step.number);
    const end = delivery ? [", handled in ", stepLink(view, delivery)] : fate ? [`, ${fate}`] : [];
    return html("li", { class: left === step.number ? "changed" : null }, html("b", {}, `${sender} → ${to} `), html("code", {}, text), " ",
      html("span", { class: "outcome" }, "sent in ", stepLink(view, sent), ...end));
  };
  return html("section", { class: "state network" },
    html("header", {}, html("h3", {}, "Messages in flight"), html("span", {}, counted(messages.length))),
    scrollingRegion("Messages in flight", limitedList(view, "network", messages, row)));
}
