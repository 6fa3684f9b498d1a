// Saves the chart of the Explore page to a dashboard, which is stored in the cluster.

import { request } from "./api.js";
import { complete } from "./complete.js";
import { el, field } from "./dom.js";
import { address, inWords } from "./query.js";

const changesMax = 3; // attempts, if others change the dashboard concurrently

// dashboardPath returns the path of a dashboard in the API.
export const dashboardPath = (name) => `/dashboards/${encodeURIComponent(name)}`;

// dashboardAddress returns the address of a dashboard in the console.
export const dashboardAddress = (name) => `#/dashboards?${new URLSearchParams({ name })}`;

// saveChartButton opens a dialog that saves the chart that chart() returns to a dashboard.
export function saveChartButton(chart) {
  return el("button", { type: "button", class: "quiet", onclick: () => open(chart()) }, "Save this chart");
}

async function open(chart) {
  const title = el("input", { name: "title", value: inWords(chart), maxlength: 300 });
  const name = el("input", { name: "dashboard", required: true, maxlength: 100, placeholder: "a new or an existing one" });
  const note = el("p", { class: "note", role: "status" });
  const names = request("/dashboards").then(({ dashboards }) => dashboards.map((d) => ({ text: d.name, note: `${d.charts.length} charts` })));
  const save = async (event) => {
    event.preventDefault();
    const on = name.value.trim();
    try {
      await add(on, { title: title.value.trim(), questions: address(chart).split("?")[1] ?? "" });
      note.replaceChildren("It is on ", el("a", { href: dashboardAddress(on), onclick: () => dialog.close() }, on), ".");
    } catch (failure) {
      note.textContent = failure.message;
    }
  };
  const dialog = el("dialog", { "aria-label": "Save this chart", onclose: () => dialog.remove() },
    el("form", { onsubmit: save }, el("h2", {}, "Save this chart"), el("p", {}, "Dashboards are pages of charts. Everyone who may query this cluster can see them."),
      field("Dashboard", complete(name, async () => ({ start: 0, choices: await names }))), field("Title", title), note,
      el("div", { class: "row end" }, el("button", { type: "button", class: "quiet", onclick: () => dialog.close() }, "Close"), el("button", { type: "submit" }, "Save"))));
  document.body.append(dialog);
  dialog.showModal();
  const take = (all) => {
    if (all.length !== 1 || name.value !== "") return;
    name.value = all[0].text;
    name.dispatchEvent(new Event("input")); // there is nothing to choose any more
  };
  names.then(take).catch((failure) => { note.textContent = failure.message; });
}

// add appends a chart to a dashboard, also when somebody else changes that meanwhile.
async function add(name, chart) {
  for (let attempt = 1; ; attempt++) {
    const { dashboards } = await request("/dashboards");
    const { revision, charts } = dashboards.find((d) => d.name === name) ?? { revision: 0, charts: [] };
    try {
      await request(dashboardPath(name), { method: "PUT", body: { revision, charts: [...charts, chart] } });
      return;
    } catch (failure) {
      if (failure.code !== "document_changed" || attempt === changesMax) throw failure;
    }
  }
}
