// A panel of a dashboard: lines, a table or a stat. Its title leads to Explore, unless a dashboard enlarges it.

import { isUnusedMetric } from "../base/api.js";
import { isPeriod } from "../base/calendartime.js";
import { duration, moment } from "../base/format.js";
import { zoneName } from "../base/zone.js";
import { parseColumns } from "../query/columns.js";
import { fillChart, undefinedIn } from "../query/fillchart.js";
import { measureExtent, overAllData } from "../query/fit.js";
import { bothPeriods } from "../query/lines.js";
import { drawingOf } from "../query/look.js";
import { topsOf } from "../query/omitted.js";
import {
  address, calendar, dependsOnZone, hasInput, inWords, moves, queries, range, read,
} from "../query/query.js";
import { isOpen, rangeNameOf, resolved } from "../query/range.js";
import { newestText, rangeText } from "../query/rangetext.js";
import { readerSubtitleOf, subtitleOf } from "../query/reduction.js";
import { runInstant, runQueries } from "../query/run.js";
import { choicesText, fillTitle } from "../query/variables.js";
import { fillVariables } from "../query/windows.js";
import { el, keepFocus, update } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { typosIn } from "../widgets/typos.js";
import { Chart } from "../chart/chart.js";
import { legend, names } from "../chart/legend.js";
import { rowsTable } from "../chart/sqlrows.js";
import { statTiles } from "../chart/stat.js";
import { instantTable } from "../chart/table.js";
import { splitAdvice } from "./advice.js";
import { detachChart } from "./allvalues.js";

const columnsInHalf = 4; // a table with more takes the whole width
const collator = new Intl.Collator(undefined, { numeric: true });

export class Panel {
  // saved is { title, questions }. onPoint(time) reports the time under the pointer, or undefined when it leaves.
  // A large panel has the legend of Explore.
  constructor(saved, { onZoom = () => {}, onBack = () => {}, onPoint = () => {}, large = false } = {}) {
    this.large = large;
    this.saved = saved;
    this.template = read(saved.questions);
    this.typos = typosIn(saved.questions);
    this.view = ["stat", "table", "hosts"].includes(this.template.view) ? this.template.view : "lines";
    // Days and months are what such a panel is about, so it keeps them in any time range, and in their zone.
    this.window = this.template.window in calendar ? this.template.window : "auto";
    const zone = new URLSearchParams(saved.questions).get("zone");
    const keepsZone = this.window !== "auto" || isOpen(this.template) || dependsOnZone(this.template);
    this.savedZone = zone === "local" ? null : zone;
    this.zone = keepsZone ? this.savedZone : null;
    this.cost = Math.max(1, queries(this.template).filter(hasInput).length);
    this.hasOwnRange = this.template.own_range === "1";
    this.tableState = {};
    this.link = el("a");
    this.subtitle = el("span", { class: "soft subtitle" });
    this.authorSubtitle = el("span", { class: "soft subtitle advice" });
    this.ownRange = el("span", { class: "soft own-range" });
    this.tools = el("div", { class: "tools" });
    this.content = el("div", { class: "content" }, el("span", { class: "soft" }, "Loading…"));
    this.notes = el("div", { class: "notes" });
    this.ageMark = el("div", { class: "old-values" });
    this.root = el("section", { class: `panel as-${this.view}` },
      el("header", {}, el("h2", { title: saved.description }, this.link),
        this.subtitle, this.authorSubtitle, this.ownRange, this.tools),
      this.content, this.notes);
    const columns = parseColumns(this.template.columns).filter(({ hidden }) => !hidden);
    this.root.classList.toggle("many-columns", this.view === "table" && columns.length > columnsInHalf);
    if (this.view !== "lines") return;
    this.root.classList.toggle("with-figures", this.template.figures !== "");
    this.chart = new Chart({ onZoom, onBack });
    this.crosshair = el("div", { class: "crosshair", hidden: true });
    this.chart.root.classList.toggle("small", !large);
    this.chart.root.append(this.crosshair);
    this.chart.root.addEventListener("pointermove", () =>
      onPoint(this.chart.span?.categories ? undefined : this.chart.data.times[this.chart.cursor]));
    this.chart.root.addEventListener("pointerleave", () => onPoint(undefined));
    this.content.before(this.chart.root);
  }

  close() {
    this.chart?.close();
  }

  // select sets what the next load shows: the values of the variables, and the time range and the comparison unless
  // they are null, which keeps the saved ones. Until then the panel is dimmed. Its link omits fitted ends, which would
  // be saved as chosen ones. It reports whether that differs from the last selection.
  select(chosen, time, fitted, compare = null) {
    this.keepsRange = this.hasOwnRange && (time === null || moves(time)); // as in Grafana, fixed dates replace it
    const timed = time === null || this.keepsRange ? this.template : { ...this.template, ...time, window: this.window };
    const chart = { ...timed, compare: compare ?? timed.compare };
    this.chosen = chosen;
    this.query = chart;
    this.failure = this.typos.errors.length === 0 ? null : new Error(this.typos.errors.join(" "));
    let detached = chart;
    try {
      this.query = fillChart(chart, chosen);
      detached = detachChart(chart, chosen);
    } catch (failure) {
      this.failure = failure;
    }
    const title = fillTitle(this.saved.title, chosen) || inWords(this.query);
    const linked = fitted?.to ? overAllData(detached) : detached;
    const isReadable = this.typos.errors.length === 0; // or else Explore says what is wrong
    this.exploreAddress = isReadable ? address({ ...linked, zone: this.zone ?? "local" }) :
      `#/explore?${this.saved.questions}`;
    this.link.href = this.exploreAddress;
    this.query = { ...this.query, ...fitted };
    const selection = JSON.stringify([title, { ...this.query, extent: null }, this.zone, this.failure?.message]);
    if (selection === this.selection) return false;
    this.selection = selection;
    this.link.textContent = title;
    this.root.classList.add("outdated");
    return true;
  }

  // deselect makes the next selection count as a new one.
  deselect() {
    this.selection = undefined;
  }

  // showAge marks the values as old, with their age in milliseconds, or removes the mark if that is undefined.
  showAge(age) {
    if (age === undefined) {
      this.ageMark.remove();
      return;
    }
    update(this.ageMark, el("strong", {}, `${duration(age)} old`));
    if (!this.ageMark.isConnected) this.root.append(this.ageMark);
  }

  // showRange names the panel's time range, for a dashboard whose panels differ in it.
  showRange(shown) {
    const text = rangeNameOf(this.query) ?? rangeText(range(this.query));
    this.ownRange.textContent = (shown || this.keepsRange) && !isOpen(this.query) ? text : "";
  }

  // load runs the queries over a range in milliseconds. Failures are shown, not thrown, and replace the previous data.
  async load(shared, signal) {
    try {
      if (this.failure !== null) throw this.failure;
      const query = resolved(this.query, isOpen(this.query) ? await this.openRange(signal) : shared);
      const result = await (this.view === "lines" ? runQueries : runInstant)(query, signal);
      if (signal.aborted) return;
      if (this.saved.title.includes("__")) {
        this.link.textContent = fillVariables(fillTitle(this.saved.title, this.chosen), result.all[0] ?? query);
      }
      this.loadedRange = range(query);
      const hasData = this.view === "lines" ? this.showLines(query, result) : this.showValues(result);
      this.showSubtitles(hasData ? result : null);
      this.explain(result, hasData);
    } catch (failure) {
      if (signal.aborted) return;
      this.showSubtitles(null);
      this.fill(null, false);
      this.explain({ results: [{ failure }] }, false);
    }
    this.root.classList.remove("outdated");
  }

  // showSubtitles describes a result, or nothing if that is null. The names of functions show only during an edit.
  showSubtitles(result) {
    const text = (describe) => (result === null ? "" :
      [...topsOf(result.results), this.query.caption, describe(result.all)].filter(Boolean).join("; "));
    this.subtitle.textContent = text((all) => readerSubtitleOf(all, { hasOwnWindow: this.window !== "auto" }));
    this.authorSubtitle.textContent = text(subtitleOf);
  }

  // openRange returns the range of the samples, and names its end, so that old values do not pass for current ones.
  async openRange(signal) {
    await measureExtent(this.query, signal);
    signal.throwIfAborted();
    const ends = range(this.query);
    this.ownRange.textContent = `${this.query.from ? moment(ends.from) : "all data"} until ${newestText(ends.to)}`;
    return ends;
  }

  fill(content, hasChart) {
    if (this.chart !== undefined) this.chart.root.hidden = !hasChart;
    const { scrollTop } = this.content;
    keepFocus(this.content, () => this.content.replaceChildren(...[content ?? []].flat()));
    this.content.classList.toggle("names", hasChart && !this.large);
    this.content.scrollTop = scrollTop;
  }

  showLines(query, { data, rows, span }) {
    if (!data.lines.flatMap(bothPeriods).some(({ values }) => values.some((value) => value !== null))) {
      const hasRows = rows?.length > 0; // of an SQL query without a time column
      this.fill(hasRows ? rowsTable(rows, { ...query, state: this.tableState }) : null, false);
      return hasRows;
    }
    const label = `${this.link.textContent}, ${data.lines.length} lines. Arrow keys read the values; Explore has ` +
      "a table of them.";
    this.chart.root.hidden = false;
    this.chart.show(data, { ...span, ...drawingOf(query), label });
    const [{ labels, hasLegend }] = data.lines;
    const isNameless = data.lines.length === 1 && !hasLegend && Object.keys(labels).length === 0 && rows === null;
    this.root.classList.toggle("named-by-title", isNameless && query.also.length === 0);
    this.mark(undefined); // its position is that of the previous range
    this.fill(this.large ? legend(data, this.chart) : names(data, this.chart, query.figures), true);
    return true;
  }

  showValues({ all, results, rows, sqlRows }) {
    if (sqlRows?.length > 0) {
      this.root.classList.toggle("many-columns", Object.keys(sqlRows[0]).length > columnsInHalf);
      this.fill(rowsTable(sqlRows, { ...all[0], state: this.tableState }), false);
      return true;
    }
    // Unless a query orders them, series come in any order, and would change places with each refresh.
    const ordered = results.some((result) => result.ordered);
    if (!ordered) rows.sort((a, b) => a.query - b.query || collator.compare(a.name, b.name));
    const options = { queries: all, state: this.tableState, large: this.large };
    const draw = this.view === "stat" ? statTiles : instantTable;
    this.fill(rows.length > 0 ? draw(rows, options) : null, false);
    this.root.classList.toggle("several", rows.length > 1);
    return rows.length > 0;
  }

  // explain shows failures and warnings, or that there is no data.
  explain({ results }, hasData) {
    const failures = new Map(results.flatMap(({ failure }) =>
      (failure && !isUnusedMetric(failure) ? [[failure.message, failure]] : [])));
    const warnings = new Set([...this.typos.warnings, ...results.flatMap((result) => result.warnings ?? [])]);
    if (this.zone !== null && this.zone !== zoneName() && dependsOnZone(this.query)) {
      warnings.add(`The windows are those of ${zoneName()}. Explore has those of ${this.zone}.`);
    } else if (this.savedZone !== null && this.savedZone !== zoneName() && isPeriod(this.query.from)) {
      warnings.add(`The days are those of ${zoneName()}, and not of ${this.savedZone}.`);
    }
    const scrolls = this.content.scrollHeight > this.content.clientHeight + 20;
    const unknown = undefinedIn(this.template, this.chosen);
    if (!hasData && unknown.length > 0) warnings.add(`This dashboard has no variable ${unknown.join(" or ")}.`);
    this.root.classList.toggle("empty", !hasData);
    const parts = [...warnings].map(splitAdvice);
    this.facts = [...failures.keys(), ...parts.map(({ fact }) => fact)];
    this.notes.replaceChildren(
      ...[...failures.values()].map((failure) => el("p", { class: "problem" }, reasonOf(failure))),
      ...(hasData || failures.size > 0 ? [] : [el("p", { class: "note" }, this.template.empty || "No data")]),
      ...parts.map(({ fact, advice }) => el("p", { class: fact === "" ? "soft advice" : "soft" },
        fact, advice !== "" && el("span", { class: "advice" }, advice))),
      ...(scrolls ? [el("p", { class: "soft on-screen" }, "Scroll for more rows.")] : []));
  }

  // picture returns what an image of the panel's chart shows.
  picture() {
    const { chart, link, subtitle, facts, ageMark, chosen } = this;
    const age = ageMark.isConnected ? [`The values are ${ageMark.textContent}.`] : [];
    const about = [subtitle.textContent, choicesText(chosen)].filter(Boolean).join(" · ");
    return { chart, title: link.textContent, subtitle: about, notes: [...facts, ...age] };
  }

  // mark draws the crosshair of another panel at a time, or removes it if that is undefined.
  mark(time) {
    const plot = this.chart?.plot;
    if (plot === undefined) return;
    const x = plot.x(time);
    this.crosshair.hidden = this.chart.cursor !== null || !(x >= plot.left && x <= plot.right);
    Object.assign(this.crosshair.style, { left: `${x}px`, top: `${plot.top}px`, height: `${plot.height}px` });
  }
}

// loadPanels loads a few panels that are on no dashboard.
export function loadPanels(panels, signal) {
  return Promise.all(panels.map(async (panel) => {
    panel.root.ariaBusy = "true";
    await panel.load(range(panel.query), signal);
    panel.root.ariaBusy = null;
  }));
}
