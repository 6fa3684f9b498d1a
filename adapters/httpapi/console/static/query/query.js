// The queries of a chart. They are stored entirely in the URL, so that a link shows the same chart.

import { url } from "../base/api.js";
import { isPeriod } from "../base/calendartime.js";
import { milliseconds, units } from "../base/format.js";
import { preferredZone, zoneName } from "../base/zone.js";
import { parseFilter } from "../promql/filter.js";
import { comparisonOf } from "./comparison.js";
import { functionFor, groupedFunctions, isRunning } from "./functions.js";
import { hasWindows, languageOf, languages } from "./languages.js";
import { isOpen, range } from "./range.js";
import { unmeasured } from "./spacing.js";
import { widthOf } from "./windows.js";

// Pages import all that concerns a query from here.
export { functionFor, functions, newFunction } from "./functions.js";
export { fixed, iso, moves, range, spans } from "./range.js";
export { linesMax } from "./request.js";
export { parseFilter } from "../promql/filter.js";
export { calendar, widthOf, windowOf, windows, zoneOf } from "./windows.js";

export const queriesMax = 32;

// A chart shows one or more queries over the same time range. The fields of the first are merged into the chart's, and
// the others are in also. URLs omit these defaults, so changing one would change saved charts.
const queryDefaults = {
  mode: "form", metric: "", agg: "avg", by: "", hold: "", part: "", of: "", events: "", promql: "", sql: "",
  period: "", unit: "", legend: "",
  reduce: "", mappings: "", step: "", scrape: "", mirror: "", unstacked: "", listed: "", // of imported panels
  decimals: "", levels: "", ref: "",
  parameters: "",
};
const chartDefaults = {
  span: "1h", from: "", to: "", window: "auto", refresh: "", top: "", axis: "", zone: "local",
  view: "", min: "", max: "", style: "", stack: "", thresholds: "",
  text: "", empty: "", caption: "", shares: "", merge: "", // of imported panels
  bar: "", columns: "", figures: "", own_range: "", compare: "",
};

export const queryNames = [...Object.keys(queryDefaults), "filter"];
export const chartNames = Object.keys(chartDefaults);

function readPart(parameters) {
  const part = { ...queryDefaults, filters: parameters.getAll("filter").filter((f) => parseFilter(f) !== null) };
  for (const name of Object.keys(queryDefaults)) part[name] = parameters.get(name) ?? part[name];
  if (!Object.hasOwn(languages, part.mode)) part.mode = queryDefaults.mode;
  if (part.by !== "") part.agg = groupedFunctions.get(part.agg) ?? part.agg;
  return part;
}

// read parses the chart from the part of the URL after "?".
export function read(search) {
  const parameters = new URLSearchParams(search);
  const also = parameters.getAll("also").slice(0, queriesMax - 1).map((text) => readPart(new URLSearchParams(text)));
  const query = { ...chartDefaults, ...readPart(parameters), ...unmeasured, also, extent: {} };
  for (const name of Object.keys(chartDefaults)) query[name] = parameters.get(name) ?? query[name];
  query.hasSpan = parameters.has("span"); // chosen, even if it is the default
  query.zone = parameters.get("zone") ?? preferredZone();
  if (query.span !== "all" && Number.isNaN(milliseconds(query.span))) query.span = chartDefaults.span;
  if (!(widthOf(query.window) > 0)) query.window = chartDefaults.window;
  const { from, to } = range(query);
  if (!(from < to)) query.from = query.to = "";
  return query;
}

// address is the inverse of read. Default values are omitted, except for a chosen span and a zone that matters.
export function address(chart) {
  const changed = (of, defaults) => Object.keys(defaults).filter((n) => of[n] !== defaults[n]).map((n) => [n, of[n]]);
  const part = (of) => [...changed(of, queryDefaults), ...of.filters.map((f) => ["filter", f])];
  const also = chart.also.map((of) => ["also", new URLSearchParams(part(of)).toString() || "mode=form"]);
  const zone = chart.zone === "local" && dependsOnZone(chart) ? zoneName() : chart.zone;
  const defaults = chart.hasSpan && chart.from === "" ? { ...chartDefaults, span: "" } : chartDefaults;
  return url("#/explore", [...changed({ ...chart, zone }, defaults), ...part(chart), ...also]);
}

// hasRange reports whether somebody has chosen the time range of a chart.
export const hasRange = ({ hasSpan, from, to }) => hasSpan || from !== "" || to !== "";

// dependsOnZone reports whether a chart may have other values in another time zone. An automatic window also depends
// on the samples and on the reader's screen, so the length of the range decides for it.
export function dependsOnZone(chart) {
  if ([chart.from, chart.to].some(isPeriod) || comparisonOf(chart) !== undefined) return true;
  if (queries(chart).some(isRunning)) return true;
  if (!queries(chart).some(hasWindows)) return false;
  if (chart.window !== "auto") return widthOf(chart.window) >= 2 * units.h;
  const { from, to } = range(chart);
  return chart.view === "" && (isOpen(chart) || to - from > units.d);
}

// queries returns each query of a chart as if it were alone.
export const queries = (chart) => [chart, ...chart.also].map((part) => ({ ...chart, ...part, also: [] }));

// together is the inverse of queries. The chart's time is that of the first.
export const together = (all) => ({ ...all[0], also: all.slice(1).map(ownFields) });

const ownFields = (query) => Object.fromEntries([...Object.keys(queryDefaults), "filters"].map((n) => [n, query[n]]));

// another returns a new, empty query for a chart.
export const another = (chart) => ({ ...chart, ...queryDefaults, agg: functionFor(""), filters: [], also: [] });

// hasInput reports whether the query has a metric, an expression or a statement.
export const hasInput = (query) => query[languageOf(query).input] !== "";

// isLog reports whether the axes are logarithmic.
export const isLog = ({ axis }) => axis === "log";

// inWords says what a chart shows.
export function inWords(chart) {
  return queries(chart).filter(hasInput).map((query) => languageOf(query).title(query)).join(", ");
}

// shortly names a query where its lines are named, too.
export const shortly = (query) => languageOf(query).name(query);
