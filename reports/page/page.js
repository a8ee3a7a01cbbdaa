// The entry point: filters the claims, opens the case named in the URL, and draws its diagram on first use.

const title = document.title;

function open(article) {
  if (article.dataset.drawn) return;
  article.dataset.drawn = "yes";
  const data = JSON.parse(article.querySelector("script").textContent);
  const model = modelOf(data);
  const place = article.querySelector(".picture");
  const picture = data.record ? new Debugger(model, place, data.record) : new Picture(model, place);
  const overview = !data.record && model.operations.length > WHOLE_MAX ? new Overview(model, place, picture) : null;
  if (!overview && !model.areTimesSteps && hasChart(model)) {
    place[data.record || model.violation ? "after" : "before"](html("section", {}, html("h2", {}, "Latency and rate"), new Chart(model).figure));
  }
  if (!overview && !data.record) picture.show(itemsOf(model));
  if (model.violation && !data.record) picture.seekEnd(model.violation);
  const show = (item) => {
    if (!picture.has(item)) overview.reveal(item);
    picture.seek(item);
    picture.scroller.focus({ preventScroll: true }); // for the arrow keys
    picture.frame.scrollIntoView({ block: "nearest" });
    const { top, bottom } = picture.drawn.get(item)?.getBoundingClientRect() || {};
    if (top < 0 || bottom > innerHeight) scrollBy(0, top - innerHeight / 2); // many lanes are taller than the window
  };
  linkExplanation(article, model, show);
  linkTransactions(article, model, show);
  linkActivities(article, picture);
  article.querySelectorAll("figure.graph").forEach(drawGraph);
  article.querySelectorAll(".events").forEach(offerNodeFilter);
  article.querySelectorAll("pre").forEach(offerCopy);
  article.querySelectorAll(".account, .turns, .windows").forEach(offerScrollCue);
  if (model.violation || data.record) onceDisplayed(article, () => fitFirstScreen(article.querySelector(".explanation"), picture));
}

// Links each line that an explanation quotes to its item in the diagram.
function linkExplanation(article, model, show) {
  const marked = [...model.operations, ...model.notes].filter(({ marked: isMarked }) => isMarked);
  const isRowOfProcess = (text, item) => item.kind === "operation" && text.replace(/^\d+\. /, "").startsWith(`${clientOf(item)} `);
  const isRow = (text, item) => {
    if (!isRowOfProcess(text, item)) return false;
    const { columns, at } = item;
    const [key, argument] = [columns.key[at], columns.argument[at]].map((code) => (code < 0 ? "" : columns.values[code]));
    const call = `${columns.actions[columns.action[at]]}(${argument}) -> ${resultOf(item)} `;
    return (!key || text.includes(` key ${key} `)) && text.includes(call);
  };
  // Runs that earlier releases saved quote an operation as `process 0: put("x", 7)`.
  const isQuoted = (text, item) => item.kind === "note"
    ? text.endsWith(`${model.lanes[item.lane]?.name} ${item.text}`)
    : isRow(text, item) || text.includes(`${clientOf(item)}: ${callOf(item)}`);
  for (const line of article.querySelectorAll(".quoted")) {
    // A row may show an abbreviated or interpreted call. It then stands for the next operation of its process.
    const exact = marked.findIndex((item) => isQuoted(line.textContent, item));
    const at = exact >= 0 ? exact : marked.findIndex((item) => isRowOfProcess(line.textContent, item));
    if (at < 0) continue;
    const [item] = marked.splice(at, 1);
    line.replaceChildren(html("button", { type: "button", onclick: () => show(item) }, line.textContent));
  }
}

// Links the box of each transaction to its bar in the diagram.
function linkTransactions(article, model, show) {
  const marked = new Map(model.operations.filter((item) => item.marked).map((item) => [model.event(item.begin), item]));
  for (const box of article.querySelectorAll(".transaction")) {
    const label = `Show ${box.querySelector("b").textContent} in the timeline`;
    const onclick = () => show(marked.get(+box.dataset.event));
    box.firstElementChild.append(html("button", { type: "button", class: "link", "aria-label": label, onclick }, "timeline"));
  }
}

// Links each statement about the end of a liveness failure to its step.
function linkActivities(article, picture) {
  for (const cell of article.querySelectorAll(".activity [data-step]")) {
    const onclick = () => {
      picture.jump(+cell.dataset.step);
      picture.showPanels();
    };
    cell.replaceChildren(html("button", { type: "button", class: "link", onclick }, cell.textContent));
  }
}

function arrive() {
  const asked = document.querySelector("body.single .case") || document.getElementById(decodeURIComponent(location.hash.slice(1)));
  const isCase = asked?.classList.contains("case");
  if (asked?.closest(".chapter")) {
    if (asked.hidden) finder.reset();
    asked.closest(".chapter").open = true;
    asked.scrollIntoView();
  }
  document.title = isCase ? asked.querySelector("h1").textContent : title;
  if (asked?.matches("tbody") && !asked.querySelector(".evidence a")) asked.querySelectorAll("details").forEach((more) => (more.open = true));
  if (!isCase) return;
  open(asked);
  if (location.hash) asked.focus({ preventScroll: true });
}

function offerCopy(pre) {
  const copy = async () => {
    getSelection().selectAllChildren(pre);
    const isDone = await navigator.clipboard?.writeText(pre.textContent).then(() => true, () => false);
    button.textContent = isDone ? "copied" : "selected";
    setTimeout(() => (button.textContent = "copy"), 1500);
  };
  const button = html("button", { type: "button", class: "copy", onclick: copy }, "copy");
  pre.before(button);
}

// Shows the rows that match all filters, with their count and the filters that hide the rest.
class Finder {
  constructor(form) {
    this.form = form;
    this.status = form.querySelector("output");
    this.claims = [...document.querySelectorAll(".chapter tbody")].map((body) => {
      const rows = [...body.rows];
      return { body, rows, heading: body.querySelector("th"), text: `${body.dataset.system} ${body.id} ${body.querySelector(".statement > span").textContent}` };
    });
    form.hidden = false;
    form.addEventListener("input", () => this.find());
    form.addEventListener("submit", (event) => event.preventDefault());
    for (const link of document.querySelectorAll(".verified a, .failures a")) link.addEventListener("click", () => this.follow(link));
    this.find();
  }

  // Replaces the filters with the rows that a cell of the table of systems counts. Any other link clears them.
  follow(link) {
    const target = document.getElementById(link.getAttribute("href").slice(1));
    const rows = target.querySelectorAll("tbody tr");
    this.cell = link.dataset.rows && { title: link.title, rows: link.dataset.rows.split(" ").map((at) => rows[at]) };
    this.form.reset();
    this.find();
    target.closest(".chapter")?.setAttribute("open", "");
  }

  // The active filters, each with its name, its label and its predicate.
  activeFilters() {
    const wanted = Object.fromEntries(new FormData(this.form));
    const words = wanted.text.toLowerCase().split(/\s+/).filter(Boolean);
    return [
      { name: "text", label: `the words “${wanted.text.trim()}”`, isOn: words.length > 0, fits: (row, text) => words.every((word) => `${text} ${[...row.querySelectorAll("td")].map((cell) => cell.textContent).join(" ")}`.toLowerCase().includes(word)) },
      ...["verdict", "variant"].map((name) => ({ name, label: `the ${name} ${wanted[name]}`, isOn: !!wanted[name], fits: (row) => row.dataset[name] === wanted[name] })),
      { name: "cell", label: `the cell “${this.cell?.title}”`, isOn: !!this.cell, fits: (row) => this.cell.rows.includes(row) },
    ].filter(({ isOn }) => isOn);
  }

  find() {
    const asked = this.activeFilters();
    let [count, all] = [0, 0];
    for (const { body, rows, heading, text } of this.claims) {
      const left = rows.filter((row) => asked.every(({ fits }) => fits(row, text)));
      for (const row of rows) row.hidden = !left.includes(row);
      heading.rowSpan = Math.max(1, left.length);
      (left[0] || rows[0]).prepend(heading);
      body.hidden = !left.length;
      count += left.length;
      all += rows.length;
    }
    for (const chapter of document.querySelectorAll(".chapter")) {
      chapter.hidden = !chapter.querySelector("tbody:not([hidden])");
      chapter.open = asked.length > 0 && !chapter.hidden;
    }
    this.updateStatus(asked, count, all);
  }

  updateStatus(asked, count, all) {
    const rows = (number) => `${number} ${number === 1 ? "row" : "rows"}`;
    if (!asked.length) return this.status.replaceChildren(rows(all));
    const head = count ? `${count} of ${rows(all)}; the others are hidden by ` : `No row matches; all ${all} are hidden by `;
    const reasons = asked.flatMap(({ name, label }, at) => [
      at ? " and " : "", html("button", { type: "button", class: "link", title: "Remove this filter", onclick: () => this.drop(name) }, label)]);
    this.status.replaceChildren(head, ...reasons, ". ", html("button", { type: "button", class: "link", onclick: () => this.reset() }, "Show all"));
  }

  drop(name) {
    if (name === "cell") this.cell = null;
    else this.form.elements[name].value = "";
    this.find();
    (this.form.elements[name] ?? this.form.elements.text).focus();
  }

  reset() {
    this.cell = null;
    this.form.reset();
    this.find();
    this.form.elements.text.focus();
  }
}

document.querySelectorAll(".systems > div").forEach(offerScrollCue);
const form = document.querySelector(".filters");
const finder = form && new Finder(form);
addEventListener("hashchange", arrive);
arrive();
