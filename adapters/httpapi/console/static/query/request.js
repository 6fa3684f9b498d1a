// The HTTP requests that run a query.

import { now, url } from "../base/api.js";
import { isLocal, monthsIn, runsOf, windowAt } from "../base/calendar.js";
import { keepDigits } from "../base/longnumber.js";
import { zoneName } from "../base/zone.js";
import { parseFilter } from "../promql/selector.js";
import { coversRange, followsWindows, isAcrossSeries, isAggregate, isTimeWeighted } from "./functions.js";
import { addsOverTime } from "./queryanalysis.js";
import { iso, isRelative, range } from "./range.js";
import { reducerOf } from "./reduce.js";
import { averagesEvents, literal, promqlOf } from "./translate.js";
import { fillVariables, widthOf, windowOf, zoneOf } from "./windows.js";

const usualLines = { form: 20, promql: 100, sql: Infinity };
const allLines = 10_000; // the most that a node returns
const linesRead = 1000; // of PromQL, whose results are unordered, to find the extremes among them

// linesMax returns how many lines or rows a query may have.
export const linesMax = ({ top, mode, view }) => Number(top) || (top === "all" || view ? allLines : usualLines[mode]);

// expand returns the PromQL of a query, or of the form's equivalent, with its variables filled in.
export function expand(query, widths) {
  return fillVariables(query.mode === "form" ? promqlOf(query) : query.promql, query, widths);
}

// expandInstant is like expand for a table, whose only window is the time range.
export function expandInstant(query) {
  const { from, to } = range(query);
  const { start, end } = windowAt(to, windowOf(query));
  return expand(query, { step: end - start, covered: to - from + 1 });
}

// chartRange returns the time range that the chart of a query reads. A relative start such as -7d would cut the first
// window at an arbitrary time, so it moves to that window's start.
export function chartRange(query) {
  const { from, to } = range(query);
  return { from: isRelative(query) && followsWindows(query) ? windowAt(from, windowOf(query)).start : from, to };
}

// requests returns the path, method and body of each request for the chart of a query, or none if it has too many
// windows. The values in the response to a request with an offset are dated that many milliseconds earlier.
export function requests(query, analysis) {
  if (query.mode === "sql") return [sqlRequest(query)];
  if (isAggregate(query)) return [aggregateRequest(query)];
  return followsWindows(query) ? windowRequests(query) : stepRequests(query, analysis);
}

// isoEnd writes the end of a range. Samples have microseconds, so a day does not end with 23:59:59.999.
const isoEnd = (to) => iso(to).replace(":59.999Z", ":59.999999Z");

// instantRequest returns the request for one value of each series: at the end of the time range, or over all of it for
// an aggregation of samples.
export function instantRequest(query) {
  if (query.mode === "sql") return sqlRequest(query);
  const { from, to } = range(query);
  if (isAggregate(query)) {
    return { path: url("/aggregate", [...selection(query, query.agg), ["from", iso(from)], ["to", isoEnd(to)]]) };
  }
  const parameters = [["query", expandInstant(query)], ["time", iso(endOf(query))], ["limit", allLines]];
  return { path: url("/api/v1/query", parameters) };
}

// valueRequests returns the requests of a stat or table.
export const valueRequests = (query, analysis) =>
  (reducerOf(query) ? stepRequests(query, analysis) : [instantRequest(query)]);

// endOf returns the last time at which PromQL is evaluated. In the future some series have aged out of the lookback
// and others have not, so sums and rates would drop.
export function endOf(query) {
  const { from, to } = range(query);
  return from < now() && !coversRange(query) ? Math.min(to, Math.floor(now())) : to;
}

// rangeRequest also returns the time of the last step.
function rangeRequest(query, promql, { start, end, step }) {
  const limit = Math.max(linesMax(query), linesRead);
  return { last: end - (end - start) % step, path: url("/api/v1/query_range",
    [["query", promql], ["start", iso(start)], ["end", iso(end)], ["step", step / 1000], ["limit", limit]]) };
}

// windowRequests evaluates at the last millisecond of each window, where a range of PromQL holds exactly its samples.
function windowRequests(query) {
  const { interval, regular } = query.spacing;
  const isSampled = isAcrossSeries(query) && regular && !averagesEvents(query);
  const least = isSampled ? Math.ceil(1.5 * interval) : 0; // to have a sample of each series
  const runs = runsOf({ from: chartRange(query).from, to: endOf(query) }, windowOf(query));
  return runs.map(({ start, count, width: step, covered, offset }) => {
    const promql = expand(query, { step, covered: Math.min(step, Math.max(covered, least)) });
    const times = { start: start + offset, end: start + offset + (count - 1) * step, step };
    return { ...rangeRequest(query, promql, times), offset };
  });
}

// stepRequests evaluates at multiples of the step, so that a refresh changes no earlier value, and once more at the
// end of the range.
function stepRequests(query, analysis) {
  const step = widthOf(windowOf(query));
  const end = endOf(query);
  const steps = rangeRequest(query, expand(query), { start: Math.floor(range(query).from / step) * step, end, step });
  if (end % step === 0 || analysis?.usesStartOrEnd) return [steps]; // a second request has another start and end
  // A whole step would overlap the one before, and count its samples twice.
  const last = expand(query, { step: addsOverTime(query, analysis) && !reducerOf(query) ? end % step : step });
  return [steps, rangeRequest(query, last, { start: end, end, step })];
}

// aggregateRequest asks for the groups at one end of their ranking: "top" or "bottom".
export function aggregateRequest(query, end = "top") {
  const { from, to } = chartRange(query);
  const window = windowOf(query);
  return { path: url("/aggregate", [
    ...selection(query, [...new Set([query.agg, "count"])].join(","), end), // count shows which windows lack series
    ["window", window], ["timezone", zoneOf(query)], ["fill", "null"], ["from", iso(from)], ["to", isoEnd(to)],
  ]) };
}

const emptyPattern = "^$"; // since url omits empty values
const prefixes = { "=": "tag.", "!=": "not.", "=~": "match." };

// filterParameters returns the form's filters as parameters of the native API.
export function filterParameters(query) {
  return query.filters.map(parseFilter).map(({ key, comparison, value }) => {
    if (value !== "" || comparison === "=~") return [prefixes[comparison] + key, value || emptyPattern];
    return [`match.${key}`, comparison === "=" ? emptyPattern : ".+"]; // without the label, and with it
  });
}

// selection returns the parameters of /aggregate that do not concern time.
function selection(query, agg, end = "top") {
  const groups = query.by === "" ? [] : [["group_by", query.by], [end, linesMax(query)]];
  const hold = isTimeWeighted(query) ? query.hold : "";
  return [["metric", query.metric], ["agg", agg], ["hold", hold], ...filterParameters(query), ...groups];
}

// sqlRequest fills in $from, $to, $window and $bucket, and the variables of PromQL for promql().
function sqlRequest(query) {
  const { from, to } = range(query);
  const window = windowOf(query);
  const timestamp = (text) => `TIMESTAMP '${text.replace("T", " ").replace("Z", "")}'`;
  const width = `INTERVAL ${window in monthsIn ? `${monthsIn[window]} MONTH` : `${widthOf(window) / 1000} SECOND`}`;
  const bucket = `time_bucket(${width}, ${isLocal(window) ? `local_time(time, ${literal(zoneName())})` : "time"})`;
  const values = { from: timestamp(iso(from)), to: timestamp(isoEnd(to)), window: width, bucket };
  const body = fillVariables(query.sql, query).replace(/\$(from|to|window|bucket)\b/g, (_, name) => values[name]);
  return { path: "/sql", method: "POST", body, reviver: keepDigits };
}
