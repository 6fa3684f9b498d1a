// @ts-check
// The dialog that imports a dashboard from a file. The node converts it.

import { request, url } from "../base/api.js";
import { counted } from "../base/format.js";
import { dialog, el, field } from "../widgets/dom.js";
import { remarkList } from "./omissions.js";
import { dashboardAddress } from "./saved.js";

/** @param {() => void} onImport is called after each import */
export function importDashboard(onImport) {
  const file = el("input", { name: "file", type: "file", accept: ".json,application/json", required: true });
  const name = el("input", { name: "name", maxlength: 100, placeholder: "the title in the file" });
  const replace = el("input", { name: "replace", type: "checkbox" });
  /** @param {AbortSignal} signal */
  const onSubmit = async (signal) => {
    const path = url("/dashboards", [["name", name.value.trim()], ["replace", replace.checked]]);
    replace.checked = false; // it was meant for this file
    const result = await request(path, { method: "POST", body: file.files[0], signal });
    onImport();
    return [
      `Imported ${result.converted} of ${counted(result.panels, "panel")}. `,
      el("a", { href: dashboardAddress(result.name), onclick: close }, `Open ${result.name}`),
      ...remarks("Omitted", result.omitted), ...remarks("Notes", result.notes),
    ];
  };
  const { close, element } = dialog({ title: "Import a dashboard", action: "Import", onSubmit },
    el("p", {}, "Choose the JSON file of a Grafana dashboard for Prometheus, or an export of RaftMetrics."),
    field("File", file), field("Name", name),
    el("label", { class: "row" }, replace, "Replace a dashboard of that name, with all edits to it"));
  element.classList.add("board-import");
}

/**
 * @param {string} heading
 * @param {import("./omissions.js").Remark[]} all
 */
function remarks(heading, all) {
  return all.length === 0 ? [] : [el("h3", {}, heading), remarkList(all)];
}
