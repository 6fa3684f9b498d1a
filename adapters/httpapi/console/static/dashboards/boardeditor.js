// Editing a saved dashboard in place. Each change is saved at once, on top of the latest revision, and can be undone.

import { request } from "../base/api.js";
import { dialog, el, field } from "../widgets/dom.js";
import { editMarkers, editSharing } from "./boardsettings.js";
import { editPanel } from "./paneleditor.js";
import {
  dashboardAddress, dashboardPath, indexOfChart, renameDashboard, rowOf, sameRow, saveAs, updateDashboard,
} from "./saved.js";
import { Conflict, describe, histories, record, reverted } from "./undo.js";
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
    histories.delete(saved.name); // of a former dashboard with this name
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
    this.undoButton = button("Undo", () => this.undo());
    this.bar = el("div", { class: "row wrap editor-bar needs-admin", hidden: true },
      button("Variables", () => editVariables(board, (edit) => this.save(edit))),
      button("Markers", () => editMarkers(board, (edit) => this.save(edit))),
      button("Share", () => editSharing(board, (edit) => this.save(edit))),
      button("Rename", () => this.rename()),
      button("Delete the dashboard", () => this.confirmDeletion()), this.undoButton, this.status);
  }

  // steps returns the edits that can be undone, the newest last. They outlast a visit to another page, and a renaming.
  get steps() {
    const { name } = this.board.dashboard;
    this.history ??= histories.get(name) ?? histories.set(name, []).get(name);
    return this.history;
  }

  // updateUndo keeps the button focusable, since its last use leaves the focus there.
  updateUndo() {
    const step = this.steps.at(-1);
    this.undoButton.ariaDisabled = step === undefined ? "true" : null;
    this.undoButton.title = step === undefined ? "There is no edit to undo" : `Undo ${describe(step)}`;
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
    this.updateUndo();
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

  // save stores an edit that can be undone.
  async save(edit) {
    record(this.steps, await this.store(edit));
    this.updateUndo();
  }

  // store applies edit as updateDashboard does, and returns the revisions before and after it. The page then shows the
  // latest revision, also if the change failed.
  async store(edit) {
    let latest = this.board.dashboard;
    this.status.replaceChildren();
    try {
      const after = await updateDashboard(latest.name, (dashboard) => {
        if (dashboard.revision === 0) throw new Error("Somebody else renamed or deleted this dashboard.");
        latest = dashboard;
        return edit(dashboard);
      });
      const before = latest;
      latest = after;
      return { before, after };
    } finally {
      if (latest.revision !== this.board.dashboard.revision) this.board.adopt(latest);
    }
  }

  // undo reverts the newest step. After a conflict that step is dropped, so that the earlier ones stay within reach.
  async undo() {
    const { steps } = this;
    const step = steps.at(-1);
    if (step === undefined || this.saving) return;
    this.saving = true;
    const drop = () => steps.includes(step) && steps.splice(steps.indexOf(step), 1);
    try {
      if (step.formerName === undefined) await this.store((latest) => reverted(step, latest));
      else await this.moveTo(step.formerName);
      drop();
      this.status.replaceChildren(`Undid ${describe(step)}.`);
    } catch (failure) {
      if (failure instanceof Conflict) drop();
      this.report(failure);
    } finally {
      this.saving = false;
      this.updateUndo();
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
        const at = indexOfChart(before, chart, index);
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
    if (removed) this.status.replaceChildren(`Removed “${link.textContent}”.`);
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

  // moveTo renames the dashboard, and opens it with its history under that name.
  async moveTo(name) {
    const { steps, board: { dashboard, parameters } } = this;
    await renameDashboard(dashboard.name, name);
    histories.delete(dashboard.name);
    histories.set(name, steps);
    location.replace(addressWith(name, parameters));
  }

  rename() {
    const input = nameInput(this.board.dashboard.name);
    const onSubmit = async () => {
      const name = input.value.trim();
      const formerName = this.board.dashboard.name;
      await this.moveTo(name);
      if (name !== formerName) record(this.steps, { formerName });
    };
    dialog({ title: "Rename the dashboard", action: "Save", onSubmit },
      field("Name", input), el("p", { class: "soft" }, "Links with the old name stop working."));
    input.select();
  }

  confirmDeletion() {
    const { name } = this.board.dashboard;
    const onSubmit = async () => {
      await request(dashboardPath(name), { method: "DELETE" });
      histories.delete(name);
      location.hash = "#/dashboards";
    };
    dialog({ title: "Delete the dashboard", action: "Delete", onSubmit },
      el("p", {}, `This deletes “${name}” with its panels for everyone, and cannot be undone. The samples stay.`));
  }
}
