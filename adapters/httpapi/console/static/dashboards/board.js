// One dashboard: its panels, and the time range and variables that they share. Both are in the URL.

import { now } from "../base/api.js";
import { milliseconds, moment } from "../base/format.js";
import { preferredZone, useZone, zoneName } from "../base/zone.js";
import { isMonitored, metricsIn, wholeRange, youngRange } from "../query/fit.js";
import { metricsOf, namesAllMetrics } from "../query/languages.js";
import { dependsOnZone, hasRange, moves, queries, range, read } from "../query/query.js";
import { chosenIn } from "../query/variables.js";
import { copyButton, el, every, keepFocus } from "../widgets/dom.js";
import { canRefresh, timeRange, zoomed } from "../widgets/times.js";
import { BoardEditor, createDashboard } from "./boardeditor.js";
import { Grid } from "./boardgrid.js";
import { choicePicker } from "./choicepicker.js";
import { dependentsOf, pin, resolveVariables } from "./choices.js";
import { Enlargement, withoutPanel } from "./enlarged.js";
import { HostPanel, listsHosts } from "./hostpanel.js";
import { omissionNotice } from "./omissions.js";
import { Panel, loadPanels } from "./panel.js";
import { picker } from "./picker.js";
import { sameChart } from "./saved.js";

const automaticRefresh = "15s";
const refreshedRangeMax = milliseconds("6h"); // to refresh a longer one unasked would be costly

const timeOf = ({ span, hasSpan, from, to }) => ({ span, hasSpan, from, to });
const sameTime = (a, b) => a.span === b.span && a.from === b.from && a.to === b.to;
const isShort = ({ from, to }) => to - from <= refreshedRangeMax;

export class Board {
  // A dashboard without a revision is built in.
  constructor(dashboard, parameters, signal) {
    Object.assign(this, { parameters, panels: [], fitted: null, turn: new AbortController() });
    this.note = el("span", { class: "soft" });
    this.controls = el("div", { class: "board-controls" });
    this.omissions = el("div", { class: "omissions" });
    this.grid = new Grid((chart) => this.newPanel(chart), () => this.loadRevealed());
    this.enlargement = new Enlargement(this.grid, (chart) => this.newPanel(chart, { large: true }), signal);
    this.offers = new Map(); // of imported variables
    this.editor = dashboard.revision === undefined ? null : new BoardEditor(this);
    const copy = () => createDashboard(dashboard, withoutPanel(this.parameters));
    const action = this.editor?.toggle ??
      el("button", { type: "button", class: "quiet", onclick: copy }, "Save a copy");
    this.root = el("div", { class: "board" },
      el("div", { class: "row apart" },
        el("div", { class: "row wrap heading" }, el("h1", {}, dashboard.name), this.note),
        el("div", { class: "row" }, copyButton(() => location.href, "Copy the link"), action)),
      this.controls, this.editor?.bar, this.enlargement.root, this.omissions, this.grid.root);
    this.signal = signal;
    signal.addEventListener("abort", () => {
      this.turn.abort();
      this.grid.close();
    });
    this.adopt(dashboard);
  }

  // adopt shows a revision of the dashboard. Unchanged panels keep their data.
  adopt(dashboard) {
    if (this.signal.aborted) return;
    this.dashboard = { variables: [], ...dashboard };
    this.omissions.replaceChildren(...omissionNotice(dashboard.omitted ?? [], () => this.editor.forgetOmitted()));
    const unused = new Set(this.panels);
    this.panels = dashboard.charts.map((chart) => {
      const existing = [...unused].find((panel) => sameChart(panel.saved, chart));
      unused.delete(existing);
      return existing ?? this.newPanel(chart);
    });
    this.panels.forEach((panel, i) => this.editor?.equip(panel, i));
    if (this.panels.length === 0) this.editor.setEditing(true);
    this.show(this.parameters);
  }

  newPanel(chart, options) {
    if (listsHosts(chart)) return new HostPanel(chart, () => this.parameters);
    return new Panel(chart, {
      ...options,
      onZoom: (from, to) => this.setTime(zoomed(this.time, from, to)),
      onBack: () => this.parameters.has("from") && history.back(),
      onPoint: (time) => this.grid.shown.forEach((_, panel) => panel.mark(time)),
    });
  }

  // navigate applies the parameters of another URL. Enlarging a panel, and returning, reloads no other.
  navigate(parameters) {
    if (String(withoutPanel(parameters)) !== String(withoutPanel(this.parameters))) {
      this.show(parameters);
      return;
    }
    this.parameters = parameters;
    this.selectEnlarged();
    if (!this.isPrepared) return; // load is about to do the rest
    this.due.add(this.enlargement.panel);
    this.loadDue(); // without waiting for the panels that it hides
  }

  // show applies the parameters of a URL. Without a time range in it, each panel has the one it was saved with.
  // If none was saved with one either, the range is automatic: it fits the samples, and refreshes.
  show(parameters) {
    this.turn.abort();
    this.turn = new AbortController();
    const { signal } = this.turn;
    this.due = new Set();
    this.loading = null;
    this.isPrepared = false;
    const zoned = this.panels.filter(({ zone }) => zone !== null);
    const leading = zoned.find((panel) => panel.zone === "UTC" && panel.template.span === "all") ?? // plain dates
      zoned.find(({ window }) => window !== "auto") ?? zoned[0];
    const zone = leading?.zone ?? parameters.get("zone");
    if (zone === null || !useZone(zone)) useZone(preferredZone());
    const saved = this.sharingTime.map((panel) => timeOf(panel.template));
    const inURL = timeOf(read(parameters.toString()));
    this.parameters = parameters;
    this.override = ["span", "from", "to"].some((name) => parameters.has(name)) ? inURL : null;
    this.differ = saved.some((time) => !sameTime(time, saved[0]));
    this.hasSavedRange = this.panels.some(({ template }) => hasRange(template));
    this.automatic = this.override === null && !this.hasSavedRange;
    if (!this.automatic) this.fitted = null;
    const isLive = this.automatic || (this.override !== null && isShort(range(this.override)));
    const refresh = parameters.get("refresh") ?? (this.importedRefresh() || (isLive ? automaticRefresh : ""));
    const seconds = milliseconds(refresh) / 1000;
    this.time = { ...(this.override ?? saved.find(moves) ?? saved[0] ?? inURL), refresh: seconds > 0 ? refresh : "" };
    const before = this.chosen;
    this.chosen = chosenIn(parameters, this.dashboard.variables);
    for (const name of this.offers.keys()) this.chosen.set(name, before.get(name)); // until load has resolved them
    this.selectPanels();
    if (zone === null && this.panels.some(({ query }) => dependsOnZone(query))) { // for those who get the link
      parameters.set("zone", zoneName());
      history.replaceState(null, "", `#/dashboards?${parameters}`);
      this.selectEnlarged();
    }
    this.replaceControls(() => this.controls.replaceChildren(this.timeControls(), ...this.pickers(signal)));
    if (seconds > 0 && canRefresh(this.time)) every(seconds, signal, () => this.load(signal));
    else this.load(signal);
  }

  // sharingTime returns the panels whose saved time range is that of the dashboard.
  get sharingTime() {
    const panels = this.panels.filter(({ hasOwnRange }) => !hasOwnRange);
    return panels.length > 0 ? panels : this.panels;
  }

  // importedRefresh returns the refresh that Grafana had, unless the reader has chosen a longer range.
  importedRefresh() {
    const saved = this.sharingTime[0]?.template;
    if (!this.dashboard.imported || saved === undefined) return "";
    const length = ({ from, to }) => to - from;
    return this.override !== null && length(range(this.override)) > length(range(saved)) ? "" : saved.refresh;
  }

  get shownTime() {
    return { ...this.time, ...this.fitted };
  }

  // showsHistory reports whether the automatic range has moved into the past.
  get showsHistory() {
    return this.fitted !== null && !canRefresh(this.fitted);
  }

  selectPanels() {
    this.loaded = false;
    this.grid.arrange(this.panels, this.chosen);
    for (const [panel, chosen] of this.grid.shown) this.select(panel, chosen);
    this.selectEnlarged();
  }

  select(panel, chosen) {
    panel.select(chosen, this.override, this.fitted);
    panel.showRange(this.differ && this.override === null);
  }

  selectEnlarged() {
    this.enlargement.show(this.parameters, {
      panels: this.panels,
      isResolved: !this.dashboard.imported || this.resolved !== undefined,
      select: (panel, chosen) => this.select(panel, chosen),
    });
    this.editor?.setAvailable(!this.enlargement.isOpen);
  }

  replaceControls(replace) {
    keepFocus(this.controls, () => {
      this.replacing = true;
      replace();
      this.replacing = false;
    });
  }

  async load(signal) {
    const at = now();
    if (this.dashboard.imported) await this.resolve(signal);
    if (this.automatic) await this.fit(signal);
    if (signal.aborted || (this.showsHistory && this.loaded)) return;
    this.due = new Set([...this.grid.shown.keys(), this.enlargement.panel]);
    this.isPrepared = true;
    await this.loadRevealed();
    if (signal.aborted) return;
    this.loaded = true;
    const state = this.showsHistory ? "no samples since" : "loaded";
    const time = moment(this.showsHistory ? Date.parse(this.fitted.to) : at);
    this.note.textContent = `${this.editor === null ? "built in · " : ""}${state} ${time} ${zoneName()}`;
    this.note.classList.toggle("problem", this.showsHistory);
  }

  // loadDue loads the panels that lack the current refresh. An imported dashboard may have hundreds, so its panels wait
  // until they are visible.
  async loadDue() {
    const { signal } = this.turn;
    const panels = this.panelsInView().filter((panel) => this.due.has(panel));
    panels.forEach((panel) => this.due.delete(panel));
    await loadPanels(panels.filter(({ view }) => view === "hosts"), signal); // first, because it moves the charts
    if (!signal.aborted) await loadPanels(panels.filter(({ view }) => view !== "hosts"), signal);
  }

  panelsInView() {
    const { isOpen, panel } = this.enlargement;
    if (isOpen) return panel === undefined ? [] : [panel];
    return this.dashboard.imported ? this.grid.visible() : this.panels;
  }

  // loadRevealed waits for the panels that are loading, so that scrolling past others starts no queries.
  loadRevealed() {
    this.loading = Promise.allSettled([this.loading]).then(() => this.loadDue());
    return this.loading;
  }

  // resolve reads the choices of imported variables. Each refresh does so, since "All" must include new hosts.
  async resolve(signal) {
    const chart = { ...read(""), ...this.shownTime };
    const { from, to } = range(chart);
    const end = Math.max(from, Math.min(to, Math.floor(now())));
    const context = { chart, range: { from, to: end }, signal, previous: this.offers };
    const { chosen, offers } = await resolveVariables(this.dashboard.variables, this.parameters, context);
    const state = JSON.stringify([...offers, ...chosen]);
    if (signal.aborted || (this.loaded && state === this.resolved)) return;
    Object.assign(this, { chosen, offers, resolved: state });
    pin(this.parameters, this.dashboard.variables, offers);
    history.replaceState(null, "", `#/dashboards?${this.parameters}`);
    this.selectPanels();
    this.replaceControls(() => {
      [...this.controls.children].slice(1).forEach((control) => control.remove());
      this.controls.append(...this.pickers(signal));
    });
  }

  // fit updates the automatic range. If that fails the range stays, and the panels show what is wrong with the node.
  async fit(signal) {
    const fitted = await this.fittingRange(signal).catch(() => this.fitted);
    if (signal.aborted || sameTime(fitted ?? {}, this.fitted ?? {})) return;
    const showedHistory = this.showsHistory;
    this.fitted = fitted;
    this.selectPanels();
    const hasOtherSeries = showedHistory || this.showsHistory;
    this.replaceControls(() => {
      if (hasOtherSeries) this.controls.replaceChildren(this.timeControls(), ...this.pickers(signal));
      else this.controls.firstChild.replaceWith(this.timeControls());
    });
  }

  // fittingRange returns the ends of the automatic range, or null for the last hour. Only a built-in dashboard moves
  // into the past, and only when it opens: a panel such as "errors in the last hour" is meant to be empty at times, and
  // old values must not cover up an outage.
  async fittingRange(signal) {
    const all = this.panels.flatMap(({ query }) => queries(query));
    if (!all.every(namesAllMetrics) || this.panels.some(({ template }) => template.window !== "auto")) return null;
    const { needs } = this.dashboard;
    const { span } = this.time;
    if (needs === undefined) return youngRange(all.flatMap(metricsOf), span, signal);
    const mayShowHistory = this.showsHistory || !this.loaded;
    if (mayShowHistory && !await isMonitored(needs, span, signal)) {
      return wholeRange(await metricsIn(read(`metric=${needs}`), signal), signal);
    }
    return youngRange([needs], span, signal);
  }

  timeControls() {
    const time = this.shownTime;
    const controls = timeRange(time, (next) => {
      if (next.refresh !== time.refresh && sameTime(next, time)) this.go({ refresh: [next.refresh || "off"] });
      else this.setTime(next);
    });
    if (!this.differ && this.hasSavedRange) return controls;
    if (this.override === null) controls.querySelector("[aria-current]")?.removeAttribute("aria-current");
    if (this.override === null && this.differ) { // no single range describes the panels
      for (const end of controls.querySelectorAll("input")) Object.assign(end, { value: "", placeholder: "as saved" });
    }
    controls.querySelector(".tabs").prepend(el("button", {
      type: "button",
      "aria-current": this.override === null ? "true" : null,
      onclick: () => this.go({ span: [], from: [], to: [] }),
    }, this.differ ? "as saved" : "auto"));
    return controls;
  }

  pickers(signal) {
    const { variables } = this.dashboard;
    return variables.flatMap((variable, i) => (variable.kind ? this.choices(variable) : picker(variable, {
      values: this.chosen.get(variable.name),
      earlier: new Map([...this.chosen].slice(0, i)),
      time: this.showsHistory ? this.shownTime : this.time,
      signal,
      onChoose: (values) => this.go({ [`var-${variable.name}`]: values }),
    })));
  }

  // choices returns the picker of an imported variable. After a choice, those that depend on it are picked again.
  choices(variable) {
    const { name, hidden } = variable;
    if (hidden || !this.offers.has(name)) return [];
    const reset = Object.fromEntries(dependentsOf(name, this.dashboard.variables).map((other) => [`var-${other}`, []]));
    return choicePicker(variable, this.offers.get(name), (values) => this.go({ ...reset, [`var-${name}`]: values }));
  }

  setTime({ span, from, to }) {
    this.go({ span: from === "" ? [span] : [], from: [from], to: [to] });
  }

  // go replaces the values of some parameters, or reloads if they are the same. Back returns here. A field that is
  // being replaced fires a change event, which must not navigate.
  go(changes) {
    if (this.replacing) return;
    const next = new URLSearchParams(this.parameters);
    for (const [name, values] of Object.entries(changes)) {
      next.delete(name);
      next.delete(name.replace(/^var-/, "of-")); // an enlarged repetition follows its variable
      values.filter((value) => value || name.startsWith("var-")).forEach((value) => next.append(name, value));
    }
    const sorted = (parameters) => [...parameters].map(String).sort().join("\n");
    if (sorted(next) === sorted(this.parameters)) this.show(this.parameters);
    else location.hash = `#/dashboards?${next}`;
  }
}
