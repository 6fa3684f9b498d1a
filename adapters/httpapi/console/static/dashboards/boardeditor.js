// Editing a saved dashboard in place. Each change is saved at once, on top of the latest revision.

import { request } from "../base/api.js";
import { dialog, el, field } from "../widgets/dom.js";
import { editMarkers, editSharing } from "./boardsettings.js";
import { editPanel } from "./paneleditor.js";
import {
  dashboardAddress, dashboardPath, indexOfChart, renameDashboard, rowOf, sameRow, saveAs, updateDashboard,
} from "./saved.js";
import { editVariables } from "./variableeditor.js";

const button = (text, onclick, label) =>
  el("button", { type: "button", class: "quiet", onclick, "aria-label": label, title: label }, text);

const nameInput = (value) => el("input", { name: "name", required: true, maxlength: 100, pattern: ".*\\S.*", value });

// addressWith returns the address of a saved dashboard, with the time range and variables of another address.
function addressWith(name, parameters = []) {
  const kept = new URLSearchParams([...parameters].filter(([key]) => key !== "name" && key !== "builtin"));
  return dashboardAddress(name) + (kept.size > 0 ? `&${kept}` : "");
}

// createDashboard asks for a name and opens a new dashboard: an empty one, or a copy that is shown with parameters.
export function createDashboard(original, parameters) {
  const name = nameInput(original && `My ${original.name}`);
  const onSubmit = async () => {
    const saved = await saveAs(name.value.trim(), original ?? {});
    location.hash = addressWith(saved.name, parameters);
  };
  dialog({ title: original ? "Save an editable copy" : "New dashboard", action: "Create", onSubmit },
    field("Name", name));
}

export class BoardEditor {
  constructor(board) {
    this.board = board;
    this.status = el("span", { role: "status" });
    this.toggle = button("Edit the dashboard", () => this.setEditing(this.bar.hidden));
    this.add = button("Add a panel", () => this.editPanel(null));
    for (const control of [this.toggle, this.add]) control.classList.add("needs-admin");
    this.bar = el("div", { class: "row wrap editor-bar needs-admin", hidden: true },
      button("Variables", () => editVariables(board, (edit) => this.save(edit))),
      button("Markers", () => editMarkers(board, (edit) => this.save(edit))),
      button("Share", () => editSharing(board, (edit) => this.save(edit))),
      button("Rename", () => this.rename()),
      button("Delete the dashboard", () => this.confirmDeletion()), this.status);
  }

  // setAvailable hides the editor while the grid is hidden.
  setAvailable(available) {
    if (!available) this.setEditing(false);
    this.toggle.hidden = !available;
    this.add.hidden = !available;
  }

  setEditing(editing) {
    this.bar.hidden = !editing;
    this.toggle.textContent = editing ? "Done" : "Edit the dashboard";
    this.board.grid.root.classList.toggle("editing", editing);
  }

  // equip gives the panel at index i its tools.
  equip(panel, i) {
    const move = (text, label, by) =>
      button(text, () => this.change(panel.saved, i, label, (charts, at) => {
        const to = Math.max(0, Math.min(charts.length - 1, at + by));
        if (!sameRow(charts[at], charts[to])) return [charts.with(at, { ...charts[at], ...rowOf(charts[to]) }), at];
        return [charts.toSpliced(at, 1).toSpliced(to, 0, panel.saved), to];
      }), label);
    panel.tools.replaceChildren(...[
      panel.view !== "hosts" && button("Edit", () => this.editPanel(panel.saved, i), "Edit the panel"),
      i > 0 && move("‹", "Move earlier", -1),
      i < this.board.panels.length - 1 && move("›", "Move later", 1),
      button("×", () => this.remove(panel, i), "Remove the panel"),
    ].filter(Boolean));
  }

  // save applies edit as updateDashboard does. The page then shows the latest revision, also if the change failed.
  async save(edit) {
    let latest = this.board.dashboard;
    this.status.replaceChildren();
    try {
      latest = await updateDashboard(latest.name, (dashboard) => {
        if (dashboard.revision === 0) throw new Error("Somebody else renamed or deleted this dashboard.");
        latest = dashboard;
        return edit(dashboard);
      });
    } finally {
      if (latest.revision !== this.board.dashboard.revision) this.board.adopt(latest);
    }
  }

  // change saves what rearrange(charts, at) returns: the new charts, and the index of the panel whose tool with this
  // label gets the focus. at is where chart is now. It reports whether that succeeded.
  async change(chart, index, label, rearrange) {
    if (this.saving) return false;
    this.saving = true;
    let focused = index;
    try {
      await this.save(({ charts: before }) => {
        const at = chart === null ? index : indexOfChart(before, chart, index);
        if (at < 0) throw new Error("Somebody else changed or removed this panel. This is the latest revision.");
        const [charts, to] = rearrange(before, at);
        focused = to;
        return { charts };
      });
      return true;
    } catch (failure) {
      this.report(failure);
      return false;
    } finally {
      this.saving = false;
      if (document.activeElement === document.body) this.focus(focused, label);
    }
  }

  report(failure) {
    this.status.replaceChildren(el("span", { class: "problem" }, failure.message));
    this.status.scrollIntoView({ block: "nearest" });
  }

  forgetOmitted() {
    this.save(() => ({ omitted: [] })).then(() => this.add.focus(), (failure) => this.report(failure));
  }

  focus(index, label) {
    const { panels } = this.board;
    const tools = [...panels[Math.min(index, panels.length - 1)]?.tools.children ?? [this.add]];
    (tools.find((tool) => tool.ariaLabel === label) ?? tools[0]).focus();
  }

  async remove({ saved, link }, index) {
    const removed = await this.change(saved, index, "Remove the panel", (charts, at) => [charts.toSpliced(at, 1), at]);
    if (!removed) return;
    const undo = () => this.change(null, index, "Edit the panel", (charts, at) => [charts.toSpliced(at, 0, saved), at]);
    this.status.replaceChildren(`Removed “${link.textContent}”. `, button("Undo", undo));
  }

  // editPanel opens the editor for a chart, or for a new one if that is null. If somebody else changed the chart, the
  // editor stays open, and saving again adds this version beside theirs.
  editPanel(chart, index = this.board.panels.length) {
    let original = chart;
    const onSave = (fields) => this.save(({ charts }) => {
      const edited = { ...chart, ...fields }; // with its row
      if (original === null) return { charts: charts.toSpliced(chart === null ? charts.length : index, 0, edited) };
      const at = indexOfChart(charts, original, index);
      if (at >= 0) return { charts: charts.with(at, edited) };
      original = null;
      throw new Error("Somebody else changed or removed this panel. Save again to add yours as a new panel.");
    });
    const refocus = () => (this.bar.hidden ? this.add.focus() : this.focus(index, "Edit the panel"));
    editPanel(chart, this.board, onSave).addEventListener("close", refocus);
  }

  rename() {
    const { board } = this;
    const input = nameInput(board.dashboard.name);
    const onSubmit = async () => {
      const name = input.value.trim();
      await renameDashboard(board.dashboard.name, name);
      location.replace(addressWith(name, board.parameters));
    };
    dialog({ title: "Rename the dashboard", action: "Save", onSubmit },
      field("Name", input), el("p", { class: "soft" }, "Links with the old name stop working."));
    input.select();
  }

  confirmDeletion() {
    const { name } = this.board.dashboard;
    const onSubmit = async () => {
      await request(dashboardPath(name), { method: "DELETE" });
      location.hash = "#/dashboards";
    };
    dialog({ title: "Delete the dashboard", action: "Delete", onSubmit },
      el("p", {}, `This deletes “${name}” with its panels for everyone, and cannot be undone. The samples stay.`));
  }
}
