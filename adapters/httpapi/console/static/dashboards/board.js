// One dashboard: its panels, and the time range and variables that they share. Both are in the URL.

import { now } from "../base/api.js";
import { isPeriod } from "../base/calendartime.js";
import { counted, moment } from "../base/format.js";
import { preferredZone, useZone, zoneName } from "../base/zone.js";
import { canCompare, comparisons } from "../query/comparison.js";
import { isMonitored, metricsIn, wholeRange, youngRange } from "../query/fit.js";
import { metricsOf, namesAllMetrics } from "../query/languages.js";
import { dependsOnZone, hasRange, moves, queries, range, read } from "../query/query.js";
import { calendarNameOf, isOpen, rangeNameOf } from "../query/range.js";
import { daysText, rangeText } from "../query/rangetext.js";
import { chosenIn } from "../query/variables.js";
import { copyButton, el, escapeControls, keepFocus, options, update } from "../widgets/dom.js";
import { canRefresh, comparisonSelect, timeRange, zoomed } from "../widgets/times.js";
import { BoardEditor, createDashboard } from "./boardeditor.js";
import { Grid } from "./boardgrid.js";
import { choicePicker } from "./choicepicker.js";
import { dependentsOf, pin, resolveVariables } from "./choices.js";
import { Enlargement, withoutPanel } from "./enlarged.js";
import { follow } from "./follower.js";
import { HostPanel, listsHosts } from "./hostpanel.js";
import { intervalOf } from "./interval.js";
import { MarkerFeed } from "./markerfeed.js";
import { omissionNotice } from "./omissions.js";
import { Panel } from "./panel.js";
import { picker } from "./picker.js";
import { Refresher } from "./refresher.js";
import { Report } from "./report.js";
import { sameChart } from "./saved.js";

const timeOf = ({ span, hasSpan, from, to }) => ({ span, hasSpan, from, to });
const sameTime = (a, b) => a.span === b.span && a.from === b.from && a.to === b.to;

export class Board {
  // A dashboard without a revision is built in.
  constructor(dashboard, parameters, signal) {
    Object.assign(this, { parameters, panels: [], fitted: null, turn: new AbortController() });
    this.note = el("span", { class: "soft" });
    this.controls = el("div", { class: "board-controls" });
    this.omissions = el("div", { class: "omissions" });
    this.refresher = new Refresher(this, signal);
    this.grid = new Grid((chart) => this.newPanel(chart), () => this.refresher.update());
    this.enlargement = new Enlargement(this.grid, (chart) => this.newPanel(chart, { large: true }), signal);
    this.markers = new MarkerFeed();
    this.sharing = el("span", { class: "suppressed on-screen" });
    this.report = new Report(this, signal);
    this.offers = new Map(); // of imported variables
    this.editor = dashboard.revision === undefined ? null : new BoardEditor(this);
    const copy = () => createDashboard(dashboard, withoutPanel(this.parameters));
    const actions = this.editor === null ?
      el("button", { type: "button", class: "quiet needs-admin", onclick: copy }, "Save a copy") :
      [this.editor.add, this.editor.toggle];
    const kiosk = el("button", {
      type: "button", class: "quiet wide", title: "Hides the navigation and the controls, until Escape",
      onclick: () => this.go({ kiosk: ["1"] }),
    }, "Kiosk");
    this.title = el("h1");
    this.removal = el("p", { class: "alarm removal", role: "alert" });
    this.root = el("div", { class: "board" },
      el("div", { class: "row apart" },
        el("div", { class: "row wrap heading" }, this.title, this.sharing, this.note),
        el("div", { class: "row wrap board-actions" },
          kiosk, this.report.button, copyButton(() => location.href, "Copy the link"), actions)),
      this.report.root, this.removal, this.controls, this.editor?.bar, this.markers.root, this.enlargement.root,
      this.omissions, this.grid.root, this.markers.list);
    this.signal = signal;
    signal.addEventListener("abort", () => {
      this.turn.abort();
      this.grid.close();
    });
    document.addEventListener("keydown", (event) => {
      const isTaken = event.defaultPrevented || this.enlargement.isOpen || document.querySelector("dialog[open]");
      if (event.key === "Escape" && this.parameters.has("kiosk") && !isTaken) this.go({ kiosk: [] });
    }, { signal });
    this.adopt(dashboard);
    if (this.editor !== null) follow(this, signal);
  }

  get isGone() {
    return this.root.matches(".gone");
  }

  // isInUse reports whether a field above the panels has text that is not applied yet. Dialogs outlast any revision.
  get isInUse() {
    const input = this.controls.querySelector("input:focus");
    return input !== null && input.value !== input.defaultValue;
  }

  // showGone replaces the panels with a notice, until a dashboard of this name is adopted again.
  showGone() {
    this.root.classList.add("gone");
    update(this.removal, el("strong", {}, "This dashboard was deleted, or renamed and changed."),
      el("a", { href: "#/dashboards" }, "All dashboards"));
  }

  // adopt shows a revision of the dashboard, also one under a new name. Unchanged panels keep their data.
  adopt(dashboard) {
    if (this.signal.aborted) return;
    this.dashboard = { variables: [], ...dashboard };
    this.root.classList.remove("gone");
    this.removal.replaceChildren();
    update(this.title, dashboard.name);
    const shares = dashboard.shared_with ?? [];
    Object.assign(this.sharing, { hidden: shares.length === 0, title: shares.join(", ") });
    update(this.sharing, `shared with ${counted(shares.length, "token")}`);
    if (this.parameters.get("name") !== dashboard.name) {
      this.parameters.set("name", dashboard.name);
      history.replaceState(null, "", `#/dashboards?${this.parameters}`);
      document.title = `${escapeControls(dashboard.name)} · RaftMetrics`;
    }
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

  newPanel(chart, settings) {
    if (listsHosts(chart)) return new HostPanel(chart, () => this.parameters);
    return new Panel(chart, {
      ...settings,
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
    this.refresher.update();
  }

  // show applies the parameters of a URL. Without a time range in it, each panel has the one it was saved with.
  // If none was saved with one either, the range is automatic: it fits the samples.
  show(parameters) {
    this.turn.abort();
    this.turn = new AbortController();
    this.refresher.resetAll();
    this.allPanels().forEach((panel) => panel.deselect());
    const compare = parameters.get("compare");
    this.compare = compare === null || comparisons.has(compare) ? compare : "";
    const zone = this.zoneFor(parameters);
    if (zone === null || !useZone(zone)) useZone(preferredZone());
    const saved = this.sharingTime.map((panel) => timeOf(panel.template));
    const inURL = timeOf(read(parameters.toString()));
    this.parameters = parameters;
    this.override = ["span", "from", "to"].some((name) => parameters.has(name)) ? inURL : null;
    this.differ = saved.some((time) => !sameTime(time, saved[0]));
    this.hasSavedRange = this.panels.some(({ template }) => hasRange(template));
    this.automatic = this.override === null && !this.hasSavedRange;
    if (!this.automatic) this.fitted = null;
    this.time = this.override ?? saved.find(moves) ?? saved.find(canRefresh) ?? saved[0] ?? inURL;
    const before = this.chosen;
    this.chosen = chosenIn(parameters, this.dashboard.variables);
    for (const name of this.offers.keys()) this.chosen.set(name, before.get(name)); // until prepare has resolved them
    this.selectPanels();
    if (zone === null && this.panels.some(({ query }) => dependsOnZone(query))) { // for those who get the link
      parameters.set("zone", zoneName());
      history.replaceState(null, "", `#/dashboards?${parameters}`);
      this.selectEnlarged();
    }
    this.replaceControls(() => this.controls.replaceChildren(this.timeControls(), ...this.pickers()));
    this.refresher.update();
  }

  // zoneFor returns the zone that the dashboard was saved with, or that a URL names, or null. A panel such as "last 7d"
  // is the same in all zones, so its own counts only once the reader chooses days. Plain dates are saved with UTC, and
  // come first: in another zone they would be off by a day, and other panels only by hours, with a warning.
  zoneFor(parameters) {
    const choosesDays = isPeriod(parameters.get("from") ?? "") || Boolean(this.compare);
    const needsUTC = ({ savedZone, template: { span, from } }) =>
      savedZone === "UTC" && (choosesDays || span === "all" || isPeriod(from));
    if (this.panels.some(needsUTC)) return "UTC";
    const zoned = this.panels.filter(({ zone }) => zone !== null);
    const leading = zoned.find(({ window }) => window !== "auto") ?? zoned[0];
    const saved = choosesDays ? this.panels.map(({ savedZone }) => savedZone).find(Boolean) : undefined;
    return leading?.zone ?? parameters.get("zone") ?? saved ?? null;
  }

  // sharingTime returns the panels whose saved time range is that of the dashboard.
  get sharingTime() {
    const panels = this.panels.filter(({ hasOwnRange }) => !hasOwnRange);
    return panels.length > 0 ? panels : this.panels;
  }

  intervalOf({ query, template }) {
    return intervalOf(query, template, this.parameters.get("refresh"));
  }

  // intervals returns the different intervals of the panels whose time range moves. Without any, it has that of the
  // dashboard's own range, since one that shows history waits for new samples.
  intervals() {
    const moving = this.panels.filter(({ query }) => canRefresh(query));
    const own = { query: this.time, template: { ...this.time, refresh: "" } };
    return [...new Set((moving.length > 0 ? moving : [own]).map((panel) => this.intervalOf(panel)))];
  }

  get shownTime() {
    return { ...this.time, ...this.fitted };
  }

  // showsHistory reports whether the automatic range has moved into the past.
  get showsHistory() {
    return this.fitted !== null && !canRefresh(this.fitted);
  }

  selectPanels() {
    this.grid.arrange(this.panels, this.chosen);
    for (const [panel, chosen] of this.grid.shown) this.select(panel, chosen);
    this.selectEnlarged();
  }

  select(panel, chosen) {
    if (!panel.select(chosen, this.override, this.fitted, this.compare)) return;
    this.refresher.reset(panel);
    panel.showRange(this.differ && this.override === null);
  }

  selectEnlarged() {
    this.enlargement.show(this.parameters, {
      panels: this.panels,
      isResolved: !this.dashboard.imported || this.resolved !== undefined,
      select: (panel, chosen) => this.select(panel, chosen),
    });
    this.editor?.setAvailable(!this.enlargement.isOpen);
    const shown = { chosen: this.chosen, time: this.shownTime, panels: this.shownPanels() };
    if (this.markers.select(this.dashboard.markers ?? "", shown)) this.refresher.reset(this.markers);
  }

  replaceControls(replace) {
    keepFocus(this.controls, () => {
      this.replacing = true;
      replace();
      this.replacing = false;
    });
  }

  async prepare(signal) {
    if (this.dashboard.imported) await this.resolve(signal);
    if (this.automatic) await this.fit(signal);
  }

  showLoaded(at) {
    const state = this.showsHistory ? "no samples since" : "loaded";
    const time = moment(this.showsHistory ? Date.parse(this.fitted.to) : at);
    const isPaused = canRefresh(this.shownTime) && this.intervals().every((interval) => interval === "");
    const parts = [
      this.editor === null && "built in", this.parameters.has("kiosk") && this.hiddenRange(),
      isPaused && "paused", `${state} ${time} ${zoneName()}`,
    ];
    const days = this.calendarDays(); // which the report names on paper
    update(this.note, days !== "" && el("span", { class: "on-screen" }, `${days} · `),
      parts.filter(Boolean).join(" · "));
    this.note.classList.toggle("problem", this.showsHistory || isPaused);
  }

  // hiddenRange names the time range in place of its controls, unless each panel names its own.
  hiddenRange() {
    if ((this.differ && this.override === null) || isOpen(this.shownTime)) return "";
    return rangeNameOf(this.shownTime) ?? rangeText(range(this.shownTime));
  }

  // calendarDays names the dates of a period such as last month.
  calendarDays() {
    if ((this.differ && this.override === null) || calendarNameOf(this.shownTime) === undefined) return "";
    return daysText(range(this.shownTime));
  }

  // shownPanels includes the repetitions and the enlarged one.
  shownPanels() {
    return [...this.grid.shown.keys(), this.enlargement.panel].filter(Boolean);
  }

  // allPanels also has the markers, which are loaded like a panel.
  allPanels() {
    return [...this.shownPanels(), this.markers];
  }

  // panelsInView returns those to load. An imported dashboard may have hundreds, which wait until they are visible.
  panelsInView() {
    if (this.isGone) return [];
    const { isOpen, panel } = this.enlargement;
    const markers = this.markers.isNeeded ? [this.markers] : [];
    if (isOpen) return panel === undefined ? [] : [panel, ...markers];
    const ofImported = () => (this.report.isLoading ? this.grid.expanded() : this.grid.visible());
    const panels = this.dashboard.imported ? ofImported() : this.panels;
    return [...markers, ...panels].sort((a, b) => (b.view === "hosts") - (a.view === "hosts"));
  }

  // resolve reads the choices of imported variables. Each refresh does so, since "All" must include new hosts.
  async resolve(signal) {
    const chart = { ...read(""), ...this.shownTime };
    const { from, to } = range(chart);
    const end = Math.max(from, Math.min(to, Math.floor(now())));
    const context = { chart, range: { from, to: end }, signal, previous: this.offers };
    const { chosen, offers } = await resolveVariables(this.dashboard.variables, this.parameters, context);
    const state = JSON.stringify([...offers, ...chosen]);
    if (signal.aborted || (this.refresher.isPrepared && state === this.resolved)) return;
    Object.assign(this, { chosen, offers, resolved: state });
    pin(this.parameters, this.dashboard.variables, offers);
    history.replaceState(null, "", `#/dashboards?${this.parameters}`);
    this.selectPanels();
    this.replaceControls(() => {
      [...this.controls.children].slice(1).forEach((control) => control.remove());
      this.controls.append(...this.pickers());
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
      if (hasOtherSeries) this.controls.replaceChildren(this.timeControls(), ...this.pickers());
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
    const mayShowHistory = this.showsHistory || !this.refresher.isPrepared;
    if (mayShowHistory && !await isMonitored(needs, span, signal)) {
      return wholeRange(await metricsIn(read(`metric=${needs}`), signal), signal);
    }
    return youngRange([needs], span, signal);
  }

  timeControls() {
    const intervals = this.intervals();
    const time = { ...this.shownTime, refresh: intervals.length > 1 ? "auto" : intervals[0] };
    const controls = timeRange(time, (next) => {
      if (next.refresh !== time.refresh && sameTime(next, time)) this.go({ refresh: [next.refresh || "off"] });
      else this.setTime(next);
    }, { comparison: this.comparisonControl() });
    if (time.refresh !== "auto") controls.querySelector("[name=refresh]")?.append(...options(["auto"]));
    if (!this.differ && this.hasSavedRange) return controls;
    if (this.override === null) controls.querySelector("[aria-current]")?.removeAttribute("aria-current");
    if (this.override === null && this.differ) { // no single range describes the panels
      Object.assign(controls.querySelector("[name=period]"), { value: "", className: "" });
      for (const end of controls.querySelectorAll("input")) Object.assign(end, { value: "", placeholder: "as saved" });
    }
    controls.querySelector(".tabs").prepend(el("button", {
      type: "button",
      "aria-current": this.override === null ? "true" : null,
      onclick: () => this.go({ span: [], from: [], to: [] }),
    }, this.differ ? "as saved" : "auto"));
    return controls;
  }

  // comparisonControl starts with the comparison that all panels have, if they agree.
  comparisonControl() {
    const saved = new Set(this.panels.flatMap(({ template }) => (canCompare(template) ? template.compare : [])));
    const common = saved.size > 1 ? "saved" : [...saved][0] ?? "";
    const value = this.compare ?? common;
    const first = [
      ...(common === "saved" ? [["saved", "Compare as saved"]] : []), ["", value === "" ? "Compare" : "No comparison"],
    ];
    return comparisonSelect(value, (next) => this.go({ compare: next === common ? [] : [next || "off"] }), first);
  }

  pickers() {
    const { variables } = this.dashboard;
    return variables.flatMap((variable, i) => (variable.kind ? this.choices(variable) : picker(variable, {
      values: this.chosen.get(variable.name),
      earlier: new Map([...this.chosen].slice(0, i)),
      time: this.showsHistory ? this.shownTime : this.time,
      signal: this.turn.signal,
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
