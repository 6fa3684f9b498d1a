// The two ways in which Explore shows a result: as lines over time, or as one value for each series. A view runs the
// queries, shows the outcome, sums it up in facts, and exports it for a CSV file.

import { count, counted, moment, number } from "../base/format.js";
import { localZone, zoneName } from "../base/zone.js";
import { isAggregate } from "../query/functions.js";
import { coversRange } from "../query/languages.js";
import { drawingOf, lookOf } from "../query/look.js";
import { topsOf } from "../query/omitted.js";
import { inWords, isLog, shortly, windowOf, zoneOf } from "../query/query.js";
import { reducerOf } from "../query/reduce.js";
import { endOf } from "../query/request.js";
import { runInstant, runQueries } from "../query/run.js";
import { announce, el, keepFocus } from "../widgets/dom.js";
import { Chart, noLines } from "../chart/chart.js";
import { legend, names, values } from "../chart/legend.js";
import { rowsTable } from "../chart/sqlrows.js";
import { statTiles } from "../chart/stat.js";
import { instantTable, plainRows } from "../chart/table.js";

const seriesCount = (chart, { length }) =>
  (lookOf(chart) === "lines" ? counted(length, "line") : `${count(length)} series`);

// otherZone names the zone in use unless it is the browser's, since its field is hidden under Options.
const otherZone = () => zoneName() !== localZone && `times in ${zoneName()}`;

export class LinesView {
  run = runQueries;
  #data = noLines;
  #rows = null; // of an SQL statement
  #table = {}; // their order and the number shown

  constructor({ onZoom }) {
    this.chart = new Chart({ onZoom, onBack: () => history.back() });
    this.legend = el("div", { class: "scroll" });
    this.root = el("div", { class: "view" }, this.chart.root, this.legend);
    this.values = el("details", { ontoggle: () => this.#fillValues() },
      el("summary", {}, "All values"), el("div", { class: "values" }));
  }

  close() {
    this.chart.close();
  }

  setVisible(visible) {
    this.root.hidden = this.values.hidden = !visible;
  }

  // show draws the lines. Rows without times have only the table of all values.
  show(chart, { data, rows, span }) {
    [this.#data, this.#rows] = [data, rows];
    const drawn = data.lines.length > 0 || rows === null;
    this.chart.root.hidden = this.legend.hidden = !drawn;
    if (drawn) {
      this.chart.show(data, { ...span, ...drawingOf(chart), label: this.#describe(chart, span) });
      const key = span.categories ? names(data, this.chart) : [legend(data, this.chart)];
      keepFocus(this.legend, () => this.legend.replaceChildren(...key));
    }
    if (!drawn || span.categories) this.values.open = true;
    this.#fillValues();
  }

  #describe(chart, { from, to, categories }) {
    const title = inWords(chart);
    if (categories) return `${title}, bars for ${count(categories.length)} categories. Arrow keys read the values.`;
    const text = `${title}, ${seriesCount(chart, this.#data.lines)} from ${moment(from)} to ${moment(to)} ` +
      `${zoneName()}${isLog(chart) ? ", on a logarithmic axis" : ""}. Arrow keys read the values, plus and minus zoom.`;
    if (this.announced !== title) announce(text); // not again at each refresh
    this.announced = title;
    return text;
  }

  #fillValues() {
    if (!this.values.open) return;
    const table = this.#rows === null ? values(this.#data) : rowsTable(this.#rows, { unit: "", state: this.#table });
    this.values.lastChild.replaceChildren(table);
  }

  facts(chart, { all, results, rows, data: { times, lines } }) {
    const partial = new Set(lines.flatMap((line) => line.partial));
    const ends = [times.length > 1 && partial.has(times[0]) && "first", partial.has(times.at(-1)) && "last"];
    const zone = zoneOf(all[0]) === "" ? "" : ` in ${zoneOf(all[0])}`;
    const undrawn = lines.reduce((sum, line) => sum + (line.undrawn ?? 0), 0);
    const each = [...new Set(all.map(windowOf))].join(" or ");
    return [
      (lines.length > 0 || rows === null) && seriesCount(chart, lines),
      ...topsOf(results),
      rows === null ? `a value each ${each}${zone}` : counted(rows.length, "row"),
      zone === "" && otherZone(),
      all.every(isAggregate) && "all samples",
      ends.some(Boolean) && `${ends.filter(Boolean).join(" and ")} window partial`,
      undrawn > 0 && `${number(undrawn)} values are not finite numbers`,
    ];
  }

  exported() {
    return this.#rows ?? this.#data;
  }
}

export class InstantView {
  run = runInstant;
  root = el("div");
  #rows = [];
  #sqlRows = null;
  #columns = [];
  #table = {}; // its order and the number of rows shown
  #chart;

  setVisible(visible) {
    this.root.hidden = !visible;
  }

  show(chart, { all, results, rows, sqlRows }) {
    if (chart !== this.#chart) delete this.#table.shown;
    this.#chart = chart;
    this.#rows = rows;
    this.#sqlRows = sqlRows;
    this.#columns = all.length === 1 ? [] : all.map(shortly);
    const failed = results.every(({ failure }) => failure !== undefined);
    keepFocus(this.root, () => this.root.replaceChildren(failed ? "" : this.#content(chart, all)));
  }

  #content(chart, queries) {
    if (this.#sqlRows !== null) return rowsTable(this.#sqlRows, { ...chart, state: this.#table });
    if (chart.view === "table") return instantTable(this.#rows, { queries, state: this.#table });
    const named = (row) =>
      (queries[row.query].legend ? row : { ...row, name: `${this.#columns[row.query]}: ${row.name}` });
    return statTiles(this.#columns.length === 0 ? this.#rows : this.#rows.map(named), { queries });
  }

  facts(chart, { all, results, rows, sqlRows }) {
    const when = (query) =>
      (coversRange(query) || reducerOf(query) ? "over the time range" : `at ${moment(endOf(query))}`);
    return [
      sqlRows === null ? counted(rows.length, "value") : counted(sqlRows.length, "row"),
      ...topsOf(results),
      ...new Set(all.filter((query) => query.mode !== "sql").map(when)),
      otherZone(),
    ];
  }

  exported() {
    return this.#sqlRows ?? plainRows(this.#rows, this.#columns);
  }
}
