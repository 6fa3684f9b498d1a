// Runs the queries of a chart and turns their results into lines.

import { request } from "./api.js";
import { align, greatest, ofNone, seriesOf } from "./lines.js";
import { hasInput, learnSpacing, linesMax, queries, range, request as requestOf, shortly } from "./query.js";
import { unitOf } from "./unit.js";

// runQueries runs all queries of a chart concurrently. It returns the queries (all), the response or failure and the
// series of each (results), the lines (data) and their time range (span). For a single SQL query, rows has the
// response, which may yield no lines.
export async function runQueries(chart, signal) {
  const all = queries(chart).filter(hasInput);
  const { to } = range(chart);
  const results = await Promise.all(all.map((query, i) => {
    const wanted = requestOf(query);
    return request(wanted.path, { ...wanted, signal })
      .then((response) => ({ response, series: linesOf(response, query, to, all.length > 1 && i) }), (failure) => ({ failure, series: [] }));
  }));
  const data = align(results.flatMap(({ series }) => series));
  if (!signal.aborted && needsWiderWindows(chart, all, data)) return runQueries(chart, signal);
  const rows = all.length === 1 && all[0].mode === "sql" ? results[0].response ?? null : null;
  return { all, results, data, rows, span: rows === null || all[0].sql.includes("$from") ? range(chart) : spanOf(data, chart) };
}

// spanOf returns the time range of the lines, for a statement that chose its own.
function spanOf({ times }, chart) {
  return times.length === 0 ? range(chart) : { from: times[0], to: Math.max(times.at(-1), times[0] + 1000) };
}

// needsWiderWindows reports whether to repeat the queries with wider windows, because the samples are further apart
// than assumed.
function needsWiderWindows(chart, all, { lines }) {
  const rates = all.filter((query) => query.mode === "form" && query.agg === "rate");
  const apart = ({ metric }) => Math.max(0, ...lines.filter((line) => line.metric === metric).map((line) => line.reach));
  return rates.filter((query) => learnSpacing(query.metric, apart(query))).length > 0 && chart.window === "auto";
}

// linesOf converts a response to lines. Unless number is false, their names say which of several queries they belong
// to.
function linesOf(response, query, to, number) {
  const found = greatest(seriesOf(response, query, to), linesMax(query)).map((series) => ({ ...series, unit: unitOf(query), metric: query.metric }));
  if (number === false) return found;
  return found.map(({ name, key, ...rest }) => ({ ...rest, name: key === ofNone ? shortly(query) : `${shortly(query)}: ${name}`, key: number === 0 ? key : `${number} ${key}` }));
}
