// The filter of a service's events. A row lists its machines in `data-machines`; a fault of the network has none.

function offerNodeFilter(section) {
  const rows = [...section.querySelectorAll("tr[data-machines]")].map((row) => ({ row, machines: row.dataset.machines.split(" ").filter(Boolean) }));
  const names = [...new Set(rows.flatMap(({ machines }) => machines))].sort((one, other) => one.localeCompare(other, "en", { numeric: true }));
  const status = html("output");
  const filter = () => {
    for (const { row, machines } of rows) row.hidden = !!select.value && machines.length > 0 && !machines.includes(select.value);
    const count = (table) => `${counted(table.querySelectorAll("tbody tr:not([hidden])").length)} of ${counted(table.tBodies[0].rows.length)}`;
    const [main, all] = [...section.querySelectorAll(".account table")].map(count);
    status.textContent = select.value ? `${main} main events, and ${all} in all` : "";
  };
  const select = html("select", { onchange: filter }, html("option", { value: "" }, "all"), ...names.map((name) => html("option", {}, name)));
  section.querySelector(".account").before(html("div", { class: "tools" }, html("label", {}, "Only node or client ", select), status));
}
