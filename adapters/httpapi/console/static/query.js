// The query of the Explore page. It is stored entirely in the URL, so that a link shows the same chart.

import { milliseconds, units } from "./format.js";
import { now, url } from "./api.js";
import { isMoving, readMoment } from "./moments.js";
import { preferredZone, shownAt, whenShown, zoneName } from "./zone.js";

export const spans = ["15m", "1h", "6h", "1d", "7d", "30d"];
export const windows = ["1s", "5s", "10s", "15s", "30s", "1m", "2m", "5m", "10m", "15m", "30m", "1h", "2h", "6h", "12h", "1d", "1w"];
// calendar are the windows that follow the calendar of the time zone in use, as the axis does, with their usual days.
export const calendar = { "1d": 1, "1w": 7, "1mo": 30, "1y": 365 };
export const functions = "AGGREGATIONS p50 p90 p95 p99".split(" "); // the server knows their names
export const queriesMax = 8;

const usualLines = { form: 20, promql: 100, sql: Infinity };
const allLines = 10_000; // the most that a node returns

// A chart shows one or more queries over the same time range. The fields of the first are merged into the chart's, and
// the others are in also.
const queryDefaults = { mode: "form", metric: "", agg: "avg", by: "", promql: "", sql: "", unit: "" };
const chartDefaults = { span: "1h", from: "", to: "", window: "auto", refresh: "", top: "", axis: "", zone: "local" };

function readPart(parameters) {
  const part = { ...queryDefaults, filters: parameters.getAll("filter").filter((f) => parseFilter(f) !== null) };
  for (const name of Object.keys(queryDefaults)) part[name] = parameters.get(name) ?? part[name];
  return part;
}

// read parses the query from the part of the URL after "?".
export function read(search) {
  const parameters = new URLSearchParams(search);
  const also = parameters.getAll("also").slice(0, queriesMax - 1).map((text) => readPart(new URLSearchParams(text)));
  const query = { ...chartDefaults, ...readPart(parameters), also };
  for (const name of Object.keys(chartDefaults)) query[name] = parameters.get(name) ?? query[name];
  query.zone = parameters.get("zone") ?? preferredZone();
  if (Number.isNaN(milliseconds(query.span))) query.span = chartDefaults.span;
  const { from, to } = range(query);
  if (!(from < to)) query.from = query.to = "";
  return query;
}

// address is the inverse of read. Default values are omitted.
export function address(query) {
  const different = (of, defaults) => Object.keys(defaults).filter((n) => of[n] !== defaults[n]).map((n) => [n, of[n]]);
  const part = (of) => [...different(of, queryDefaults), ...of.filters.map((f) => ["filter", f])];
  return url("#/explore", [...different(query, chartDefaults), ...part(query), ...query.also.map((of) => ["also", new URLSearchParams(part(of)).toString() || "mode=form"])]);
}

// queries returns each query of a chart as if it were alone.
export const queries = (chart) => [chart, ...chart.also.map((part) => ({ ...chart, ...part }))].map((q) => ({ ...q, also: [] }));

// together is the inverse of queries. The chart's time is that of the first.
export const together = ([first, ...others]) => ({ ...first, also: others });

// functionFor returns the default function for a metric: the rate for counters.
export const functionFor = (metric) => (metric.endsWith("_total") ? "rate" : queryDefaults.agg);

// another returns a new, empty query for a chart.
export const another = (chart) => ({ ...chart, ...queryDefaults, filters: [], also: [] });

// hasInput reports whether the query has a metric, an expression or a statement.
export const hasInput = (query) => query[query.mode === "form" ? "metric" : query.mode] !== "";

// range returns the span in milliseconds since 1970. Without a fixed one it ends now.
export function range({ from, to, span }) {
  const at = now();
  const end = to === "" ? at : readMoment(to, at, true);
  return { from: from === "" ? end - milliseconds(span) : readMoment(from, at), to: end };
}

// isLog reports whether the axes are logarithmic.
export const isLog = ({ axis }) => axis === "log";

// moves reports whether the query's time range is relative to now.
export const moves = ({ from, to }) => [from, to].every((text) => text === "" || isMoving(text));

// linesMax returns how many lines a query may have. Of more, the greatest are drawn.
export const linesMax = ({ top, mode }) => (top === "all" ? allLines : Number(top) || usualLines[mode]);

const pointsWanted = ({ top }) => Math.min(top === "all" ? 100 : 400, innerWidth / 2); // windows over the whole span: two pixels or more each

const spacings = new Map();

// spacingOf returns how far the samples of a metric are apart, as far as known. In a shorter window the growth since the
// sample before would look like a greater rate.
export const spacingOf = (metric) => spacings.get(metric) ?? units.m;

// learnSpacing keeps what a chart has shown, and reports whether that is more than was known.
export function learnSpacing(metric, ms) {
  const more = ms > spacingOf(metric);
  if (more) spacings.set(metric, ms);
  return more;
}

// windowOf returns the window to query: the selected one, or the smallest that gives no more points than wanted. Only
// the form supports months and years.
export function windowOf(query) {
  if (query.window !== "auto" && (query.mode === "form" || windows.includes(query.window))) return query.window;
  const { from, to } = range(query);
  const least = query.mode === "form" && query.agg === "rate" ? spacingOf(query.metric) : 0;
  return windows.find((w) => milliseconds(w) >= least && (to - from) / milliseconds(w) <= pointsWanted(query)) ?? windows.at(-1);
}

// parseFilter reads host=web-1, host!=web-1 or host=~web-.*: a tag, how it is compared, and the value.
export function parseFilter(text) {
  const match = /^([^=!~]+)(=~|!=|=)(.*)$/.exec(text.trim());
  if (match === null) return null;
  const [, key, comparison, value] = match;
  return { key: key.trim(), comparison, value: value.trim() };
}

// widthOf returns the width of a window in milliseconds, roughly for months and years.
export const widthOf = (window) => (window in calendar ? calendar[window] * units.d : milliseconds(window));

// zoneOf returns the time zone of the form's windows, "" for UTC.
export function zoneOf(query) {
  return query.mode === "form" && windowOf(query) in calendar && zoneName() !== "UTC" ? zoneName() : "";
}

// beginOf returns when the day, week, month or year of ms began in the zone in use.
function beginOf(ms, window) {
  const at = new Date(shownAt(ms));
  const monday = at.getUTCDate() - ((at.getUTCDay() + 6) % 7);
  const [month, day] = { "1d": [at.getUTCMonth(), at.getUTCDate()], "1w": [at.getUTCMonth(), monday], "1mo": [at.getUTCMonth(), 1], "1y": [0, 1] }[window];
  return whenShown(Date.UTC(at.getUTCFullYear(), month, day));
}

const emptyPattern = "^$"; // since url omits empty values
const prefixes = { "=": "tag.", "!=": "not.", "=~": "match." };

// filterParameters returns the filters as parameters of /aggregate and /series.
function filterParameters(query) {
  return query.filters.map(parseFilter).map(({ key, comparison, value }) => {
    if (value !== "" || comparison === "=~") return [prefixes[comparison] + key, value || emptyPattern];
    return [`match.${key}`, comparison === "=" ? emptyPattern : ".+"]; // without the tag, and with it
  });
}

// request returns the path, method and body of the request for a query.
export function request(query) {
  if (query.mode === "sql") return { path: "/sql", method: "POST", body: filled(query) };
  return { path: path(query) };
}

// filled puts the span and the window into a statement, for $from, $to and $window.
function filled(query) {
  const { from, to } = range(query);
  const step = milliseconds(windowOf(query));
  const time = (ms) => `TIMESTAMP '${new Date(ms).toISOString().replace("T", " ").replace(/\.000Z|Z/, "")}'`;
  const values = { from: time(Math.floor(from / step) * step), to: time(to), window: `INTERVAL ${step / 1000} SECOND` };
  return query.sql.replace(/\$(from|to|window)\b/g, (_, name) => values[name]);
}

export const linesRead = 1000; // of PromQL, whose results are unordered, to find the highest among them

function path(query) {
  const { from, to } = range(query);
  const window = windowOf(query);
  const zone = zoneOf(query);
  const step = widthOf(window);
  // Whole windows only, or the first would be of fewer samples than the others.
  const start = query.mode === "form" && window in calendar ? beginOf(from, window) : Math.floor(from / step) * step;
  if (query.mode === "promql") {
    // Each time stands for the window before it: the last one is that which has begun.
    return url("/api/v1/query_range", [["query", query.promql], ["start", iso(start)], ["end", iso(Math.ceil(to / step) * step)], ["step", window], ["limit", Math.max(linesMax(query), linesRead)]]);
  }
  const grouped = query.by === "" ? [] : [["group_by", query.by], ["top", linesMax(query)]];
  return url("/aggregate", [
    ["metric", query.metric], ["agg", query.agg], ...filterParameters(query), ...grouped,
    ["window", window], ...(zone === "" ? [] : [["timezone", zone]]), ["fill", "null"], ["from", iso(start)], ["to", iso(to)],
  ]);
}

export function iso(ms) {
  return new Date(ms).toISOString().replace(".000Z", "Z");
}

// fixed returns the query for a span that does not move, no shorter than two seconds.
export function fixed(query, from, to) {
  const middle = (from + to) / 2;
  const half = Math.max(units.s, (to - from) / 2);
  return { ...query, from: iso(Math.round(middle - half)), to: iso(Math.round(middle + half)), window: "auto", refresh: "" };
}

// inWords says what a chart shows.
export function inWords(chart) {
  return queries(chart).filter(hasInput).map(words).join(", ");
}

function words(query) {
  return query.mode === "form" && query.by !== "" ? `${shortly(query)} by ${query.by}` : shortly(query);
}

// shortly names a query where its lines are named, too.
export function shortly(query) {
  if (query.mode === "promql") return query.promql;
  return query.mode === "sql" ? "SQL" : `${query.agg} of ${query.metric}`;
}
