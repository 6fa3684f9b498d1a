// One dashboard: its panels, and the time range and variables that they share. Both are in the URL.

import { now } from "./api.js";
import { BoardEditor, createDashboard } from "./boardeditor.js";
import { copyButton, el, every, keepFocus } from "./dom.js";
import { milliseconds, moment } from "./format.js";
import { Panel, loadPanels } from "./panel.js";
import { picker } from "./picker.js";
import { moves, read } from "./query.js";
import { sameChart } from "./saved.js";
import { canRefresh, timeRange, zoomed } from "./times.js";
import { chosenIn } from "./variables.js";
import { preferredZone, useZone, zoneName } from "./zone.js";

const timeOf = ({ span, from, to }) => ({ span, from, to });
const sameTime = (a, b) => a.span === b.span && a.from === b.from && a.to === b.to;

export class Board {
  // A dashboard without a revision is built in.
  constructor(dashboard, parameters, signal) {
    Object.assign(this, { parameters, panels: [], turn: new AbortController() });
    this.note = el("span", { class: "soft" });
    this.controls = el("div", { class: "board-controls" });
    this.grid = el("div", { class: "panels" });
    this.editor = dashboard.revision === undefined ? null : new BoardEditor(this);
    const copy = () => createDashboard(dashboard, this.parameters);
    const action = this.editor?.toggle ??
      el("button", { type: "button", class: "quiet", onclick: copy }, "Save a copy");
    this.root = el("div", { class: "board" },
      el("div", { class: "row apart" },
        el("div", { class: "row wrap heading" }, el("h1", {}, dashboard.name), this.note),
        el("div", { class: "row" }, copyButton(() => location.href, "Copy the link"), action)),
      this.controls, this.editor?.bar, this.grid);
    this.signal = signal;
    signal.addEventListener("abort", () => {
      this.turn.abort();
      this.panels.forEach((panel) => panel.close());
    });
    this.adopt(dashboard);
  }

  // adopt shows a revision of the dashboard. Unchanged panels keep their data.
  adopt(dashboard) {
    if (this.signal.aborted) return;
    this.dashboard = { variables: [], ...dashboard };
    const unused = new Set(this.panels);
    this.panels = dashboard.charts.map((chart) => {
      const existing = [...unused].find((panel) => sameChart(panel.saved, chart));
      unused.delete(existing);
      return existing ?? this.newPanel(chart);
    });
    unused.forEach((panel) => panel.close());
    this.panels.forEach((panel, i) => this.editor?.equip(panel, i));
    const none = el("p", { class: "note" }, "This dashboard has no panels.");
    this.grid.replaceChildren(...(this.panels.length > 0 ? rowsOf(this.panels) : [none]));
    if (this.panels.length === 0) this.editor.setEditing(true);
    this.show(this.parameters);
  }

  newPanel(chart) {
    return new Panel(chart, {
      onZoom: (from, to) => this.setTime(zoomed(this.time, from, to)),
      onBack: () => this.parameters.has("from") && history.back(),
      onPoint: (time) => this.panels.forEach((panel) => panel.mark(time)),
    });
  }

  // show applies the parameters of a URL. Without a time range in it, each panel has the one it was saved with.
  show(parameters) {
    this.turn.abort();
    this.turn = new AbortController();
    const { signal } = this.turn;
    useZone(this.panels.find(({ zone }) => zone !== null)?.zone ?? preferredZone());
    const saved = this.panels.map((panel) => timeOf(panel.template));
    const inURL = timeOf(read(parameters.toString()));
    this.parameters = parameters;
    this.override = ["span", "from", "to"].some((name) => parameters.has(name)) ? inURL : null;
    this.differ = saved.some((time) => !sameTime(time, saved[0]));
    const refresh = parameters.get("refresh") ?? "";
    this.time = { ...(this.override ?? saved.find(moves) ?? saved[0] ?? inURL), refresh };
    this.chosen = chosenIn(parameters, this.dashboard.variables);
    for (const panel of this.panels) {
      panel.select(this.chosen, this.override);
      panel.showRange(this.differ && this.override === null);
    }
    keepFocus(this.controls, () => {
      this.replacing = true;
      this.controls.replaceChildren(this.timeControls(), ...this.pickers(signal));
      this.replacing = false;
    });
    const seconds = milliseconds(refresh) / 1000;
    if (seconds > 0 && canRefresh(this.time)) every(seconds, signal, () => this.load(signal));
    else this.load(signal);
  }

  async load(signal) {
    const at = now();
    await loadPanels(this.panels, signal);
    if (signal.aborted) return;
    this.note.textContent = `${this.editor === null ? "built in · " : ""}loaded ${moment(at)} ${zoneName()}`;
  }

  timeControls() {
    const controls = timeRange(this.time, (next) => {
      if (next.refresh !== this.time.refresh && sameTime(next, this.time)) this.go({ refresh: [next.refresh] });
      else this.setTime(next);
    });
    if (!this.differ) return controls;
    if (this.override === null) { // no single range describes the panels
      controls.querySelector("[aria-current]")?.removeAttribute("aria-current");
      for (const end of controls.querySelectorAll("input")) Object.assign(end, { value: "", placeholder: "as saved" });
    }
    controls.querySelector(".tabs").prepend(el("button", {
      type: "button",
      "aria-current": this.override === null ? "true" : null,
      onclick: () => this.go({ span: [], from: [], to: [] }),
    }, "as saved"));
    return controls;
  }

  pickers(signal) {
    return this.dashboard.variables.map((variable, i) => picker(variable, {
      values: this.chosen.get(variable.name),
      earlier: new Map([...this.chosen].slice(0, i)),
      time: this.time,
      signal,
      onChoose: (values) => this.go({ [`var-${variable.name}`]: values }),
    }));
  }

  setTime({ span, from, to, refresh }) {
    this.go({ span: from === "" ? [span] : [], from: [from], to: [to], refresh: [refresh] });
  }

  // go replaces the values of some parameters, or reloads if they are the same. Back returns here. A field that is
  // being replaced fires a change event, which must not navigate.
  go(changes) {
    if (this.replacing) return;
    const next = new URLSearchParams(this.parameters);
    for (const [name, values] of Object.entries(changes)) {
      next.delete(name);
      values.filter(Boolean).forEach((value) => next.append(name, value));
    }
    const sorted = (parameters) => [...parameters].map(String).sort().join("\n");
    if (sorted(next) === sorted(this.parameters)) this.show(this.parameters);
    else location.hash = `#/dashboards?${next}`;
  }
}

// rowsOf puts consecutive stats into one row of tiles, and the panels between them into a grid.
function rowsOf(panels) {
  const rows = [];
  for (const panel of panels) {
    const kind = panel.view === "stat" ? "stat-row" : "chart-grid";
    if (rows.at(-1)?.className !== kind) rows.push(el("div", { class: kind }));
    rows.at(-1).append(panel.root);
  }
  return rows;
}
