// Saves the chart of the Explore page to a dashboard, which is stored in the cluster.

import { counted } from "../base/format.js";
import { address, inWords } from "../query/query.js";
import { complete } from "../widgets/complete.js";
import { dialog, el, field } from "../widgets/dom.js";
import { dashboardAddress, sameChart, savedDashboards, updateDashboard } from "./saved.js";

// questionsOf returns a chart in its saved form: the part of its URL after "?".
export const questionsOf = (chart) => address(chart).split("?")[1] ?? "";

// saveChartButton opens a dialog that saves the chart that chart() returns to a dashboard.
export function saveChartButton(chart) {
  return el("button", { type: "button", class: "quiet needs-admin", onclick: () => open(chart()) }, "Save this chart");
}

const isShared = ({ shared_with: tokens = [] }) => tokens.length > 0;

function choiceOf(dashboard) {
  const panels = counted(dashboard.charts.length, "panel");
  return { text: dashboard.name, note: isShared(dashboard) ? `${panels}, shared` : panels };
}

function open(chart) {
  const title = el("input", { name: "title", value: inWords(chart).slice(0, 300), maxlength: 300 });
  const name = el("input", { name: "dashboard", required: true, maxlength: 100, placeholder: "new or existing" });
  const dashboards = savedDashboards();
  const onSubmit = async () => {
    const added = { title: title.value.trim(), questions: questionsOf(chart) };
    // The dialog stays open, so Save may be pressed again.
    const add = ({ charts }) => (charts.some((other) => sameChart(other, added)) ? {} : { charts: [...charts, added] });
    const saved = await updateDashboard(name.value.trim(), add);
    return ["It is on ", el("a", { href: dashboardAddress(saved.name), onclick: close }, saved.name), "."];
  };
  const { close, fail } = dialog({ title: "Save this chart", action: "Save", onSubmit },
    el("p", {}, "Dashboards are pages of charts. Everyone who may read all series can see them. The tokens that one " +
      "is shared with can read its titles and queries."),
    field("Dashboard", complete(name, async () => ({ start: 0, choices: (await dashboards).map(choiceOf) }))),
    field("Title", title));
  // A shared dashboard must be chosen on purpose, since the chart may name another customer.
  const preselect = (all) => {
    if (all.length !== 1 || isShared(all[0]) || name.value !== "") return;
    name.value = all[0].name;
    name.dispatchEvent(new Event("input")); // closes the list, which has nothing else to offer
  };
  dashboards.then(preselect, fail);
}
