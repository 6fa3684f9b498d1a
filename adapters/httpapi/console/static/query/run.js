// Runs the queries of a chart and turns their results into lines, or into one value for each series.

import { now, request } from "../base/api.js";
import { partialWindows, runsMax, windowsMax } from "../base/calendar.js";
import { counted } from "../base/format.js";
import { unitOf } from "../base/unit.js";
import { caveatsOf, heldCaveat } from "./caveats.js";
import { keepsBothEnds, outermost } from "./extremes.js";
import { isAggregate, takesSamples } from "./functions.js";
import { fetchHostNames } from "./hostnames.js";
import { align, greatest, ofRows, seriesOf } from "./lines.js";
import { hasBars, isStacked } from "./look.js";
import { mapperOf } from "./mappings.js";
import { merged } from "./merge.js";
import { distinct, named } from "./naming.js";
import { isTruncation, omissionOf, withLowest } from "./omitted.js";
import { hasInput, linesMax, queries, range, requests, shortly, widthOf, windowOf } from "./query.js";
import { addsOverTime, analyzeQuery } from "./queryanalysis.js";
import { reduced, reducerOf } from "./reduce.js";
import { chartRange, valueRequests } from "./request.js";
import { withSpacing } from "./spacing.js";
import { levelOf, parseThresholds } from "./thresholds.js";
import { fillVariables, hasWindows } from "./windows.js";

// runQueries runs all queries of a chart concurrently. It returns the queries (all), what run returns for each
// (results), the lines with the unit of the first query (data) and their time range (span). For a single SQL query,
// rows has the response, which may yield no lines.
export async function runQueries(chart, signal) {
  const all = inCommonWindows(await prepare(chart, signal));
  const results = await Promise.all(all.map((query) => run(query, requests, linesOf, signal)));
  const lines = results.flatMap(({ series }, i) =>
    (all.length === 1 ? series : series.map((one) => ofSeveral(one, all[i], i))));
  const incomplete = results.some((result) => result.incomplete);
  const data = { ...align(distinct(distinct(lines), "fullName")), unit: results[0]?.unit, incomplete };
  const rows = sqlRowsOf(all, results);
  const span = rows === null || all[0].sql.includes("$from") ? range(chart) : spanOf(data, chart);
  return { all, results, data, rows, span };
}

// prepare returns the queries of a chart with all that their requests depend on: the spacing of their samples, and their
// analysis or why it failed (unanalyzed).
function prepare(chart, signal) {
  return Promise.all(queries(chart).filter(hasInput).map(async (query) => {
    const [measured, analyzed] = await Promise.all([
      withSpacing(query),
      analyzeQuery(query, signal).then((analysis) => ({ analysis }), (unanalyzed) => ({ unanalyzed })),
    ]);
    return { ...measured, ...analyzed };
  }));
}

// inCommonWindows gives the queries of bars and stacks the longest of their automatic windows, so that their values can
// be compared and added.
function inCommonWindows(all) {
  if (all.length < 2 || all[0].window !== "auto" || !(hasBars(all[0]) || isStacked(all[0]))) return all;
  const window = all.map(windowOf).reduce((a, b) => (widthOf(b) > widthOf(a) ? b : a));
  return all.map((query) => ({ ...query, window, step: window }));
}

// runInstant is like runQueries for valueRequests. Each of rows has the labels, name, value and unit of a series, and
// the index of its query in all and results. A value is a number, a string or a native histogram. A range vector has a
// row for each sample, with its time. For the table of a single SQL query, sqlRows has the response. Rows in the
// unit of the first query have the level that the chart's thresholds give them.
export async function runInstant(chart, signal) {
  const all = await prepare(chart, signal);
  const results = await Promise.all(all.map((query) => run(query, valueRequests, instantOf, signal)));
  const rows = results.flatMap(({ series }, i) => series.flatMap(({ labels, metric, name, samples, unit }) => {
    const withName = metric === undefined ? labels : { __name__: metric, ...labels };
    return samples.map((sample) => ({ labels: withName, name, ...sample, unit, query: i }));
  }));
  const thresholds = parseThresholds(chart.thresholds);
  for (const row of rows.filter(({ unit }) => unit === results[0].unit)) row.level ??= levelOf(row.value, thresholds);
  if (chart.view !== "table") return { all, results, rows, sqlRows: null };
  return { all, results, rows: chart.merge === "1" ? merged(rows) : rows, sqlRows: sqlRowsOf(all, results) };
}

const sqlRowsOf = (all, results) => (all.length === 1 && all[0].mode === "sql" ? results[0].response ?? null : null);

// run sends the requests that requestsOf makes once the spacing of the samples is known. It returns them, the response
// or failure, the series that convert finds in it, their unit, the warnings, whether series are missing (incomplete),
// and whether the query orders them.
async function run(query, requestsOf, convert, signal) {
  const { analysis, unanalyzed, spacing: { failure: unmeasured } } = query;
  const sent = requestsOf(query, analysis);
  const unit = unitOf(query, analysis);
  try {
    const [{ response, further }, caveats, hostNames] = await Promise.all([
      send(sent, signal).then((first) => withLowest(first, query, signal)),
      caveatsOf(query, signal).catch(({ message }) => [`This function may not suit the samples: ${message}`]),
      query.legend.includes("__host__") ? fetchHostNames(range(query)) : undefined,
    ]);
    sent.push(...further);
    const legend = fillVariables(query.legend, query);
    const { series, received, collapsed } = convert(response, { ...query, legend, hostNames }, analysis, sent);
    const { warnings: ofNode = [] } = response;
    const truncated = ofNode.some(isTruncation);
    const omission = await omissionOf(query, { shown: series.length, received, truncated }, signal);
    const warnings = [
      ...ofNode.filter((text) => !isTruncation(text)), ...caveats, heldCaveat(response, query), omission,
      collapsed > 0 && `This view omits ${counted(collapsed, "value")} of the statement. Table has all rows.`,
      unanalyzed && `The unit and the last value may be wrong, since the analysis failed: ${unanalyzed.message}`,
      unmeasured && `The window may be too short for the samples: ${unmeasured.message}`,
    ].filter(Boolean);
    const ordered = query.mode !== "promql" || analysis?.sorts;
    return { requests: sent, response, series, unit, warnings, incomplete: omission !== undefined, ordered };
  } catch (failure) {
    return { requests: sent, failure, series: [], unit, warnings: [] };
  }
}

// send returns the responses to the requests of one query as one.
async function send(sent, signal) {
  if (sent.length === 0) {
    throw new Error(`There are more than ${counted(windowsMax, "window")}, or ${runsMax} changes of their length. ` +
      "Choose a longer window or a shorter time range.");
  }
  const responses = await Promise.all(sent.map(async (one) => {
    const response = await request(one.path, { ...one, signal });
    for (const { values = [] } of one.offset === undefined ? [] : response.data.result) {
      for (const point of values) point[0] -= one.offset / 1000;
    }
    return response;
  }));
  return responses.reduce(append);
}

// append adds the values and warnings of a later range query to a response. A truncated one gets no further series.
function append(response, later) {
  const { result } = response.data;
  const byLabels = new Map(result.map((series) => [JSON.stringify(series.metric), series]));
  const truncated = response.warnings?.some(isTruncation);
  for (const kind of ["warnings", "infos"]) {
    response[kind] = [...new Set([...(response[kind] ?? []), ...(later[kind] ?? [])])];
  }
  for (const series of later.data.result) {
    const earlier = byLabels.get(JSON.stringify(series.metric));
    if (earlier !== undefined) earlier.values = [...(earlier.values ?? []), ...(series.values ?? [])];
    else if (!truncated) result.push(series);
  }
  return response;
}

// spanOf returns the time range of the lines, for a statement that chose its own.
function spanOf({ times }, chart) {
  return times.length === 0 ? range(chart) : { from: times[0], to: Math.max(times.at(-1), times[0] + 1000) };
}

// linesOf returns the series to draw, how many were received, and how many values share their series and time with
// another (collapsed). Each series has the times whose values cover only a part of their window (partial), and says
// whether that makes them smaller (additive). width is that of the windows, if there are any; shapes.js describes
// window and step.
function linesOf(response, query, analysis) {
  const unit = unitOf(query, analysis);
  const all = seriesOf(response, query);
  const window = hasWindows(query) ? windowOf(query) : undefined;
  const width = window && widthOf(window);
  const step = query.mode === "sql" ? width : widthOf(windowOf(query));
  const additive = addsOverTime(query, analysis);
  const common = { unit, window, width, step, partial: partialTimes(query, all, additive), additive };
  Object.assign(common, { mirrored: query.mirror === "1", unstacked: query.unstacked === "1" });
  const series = (keepsBothEnds(query) ? outermost : greatest)(all, linesMax(query)).map((one) =>
    ({ ...one, ...common, omit: takesSamples(query) ? incomparable(one.points, query, common.partial) : [] }));
  const repeated = ({ points }) => points.length - new Map(points).size;
  const collapsed = query.mode === "sql" ? series.reduce((sum, one) => sum + repeated(one), 0) : 0;
  return { series, received: all.length, collapsed };
}

function partialTimes(query, series, additive) {
  const { from, to } = chartRange(query);
  const window = windowOf(query);
  if (hasWindows(query)) return partialWindows({ from, to: from < now() ? Math.min(to, now()) : to }, window);
  if (query.mode === "sql" || !additive) return [];
  const lastTimes = new Set(series.flatMap(({ points }) => points.at(-1)?.[0] ?? []));
  return [...lastTimes].filter((time) => time % widthOf(window) !== 0);
}

// incomparable returns those of the partial windows of an aggregate that would look like a change in a chart: one that
// some series have no sample in, and for a mean one in which some have one more of only a few.
function incomparable(points, query, partial) {
  const filled = points.filter(([, value, count]) => value !== null && count > 0);
  if (filled.length < 2 || addsOverTime(query)) return [];
  const { interval, regular } = query.spacing;
  const share = Math.min(1, interval / widthOf(windowOf(query))); // of a window's samples: one of each series
  const isLopsided = ([, , count], [, , usual]) => {
    const each = count / Math.round(usual * share);
    return regular && (each < 1 || (query.agg === "avg" && count < usual && each < 4 && !Number.isInteger(each)));
  };
  return [[filled[0], filled[1]], [filled.at(-1), filled.at(-2)]]
    .filter(([end, next]) => partial.includes(end[0]) && isLopsided(end, next))
    .map(([[time]]) => time);
}

// ofSeveral makes a series' names say which of several queries it belongs to, unless a template names it.
function ofSeveral(series, query, index) {
  const plain = Object.keys(series.labels).length === 0 && query.mode !== "sql";
  const prefixed = (name) => (plain ? shortly(query) : `${shortly(query)}: ${name}`);
  return {
    ...series,
    name: query.legend === "" ? prefixed(series.name) : series.name,
    fullName: prefixed(series.fullName),
    key: index === 0 ? series.key : `${index} ${series.key}`,
    source: shortly(query),
    query: index,
  };
}

const valueOf = ([, value]) => (typeof value === "string" ? Number(value.replace("Inf", "Infinity")) : value);

// instantOf is like linesOf for the response to valueRequests.
function instantOf(response, query, analysis, sent) {
  const unit = unitOf(query, analysis);
  const mapped = mapperOf(query.mappings);
  const series = named(valuesOf(response, query), query).map((one) => {
    const samples = reducerOf(query) ? [reduced(one.samples, query, sent.at(-1).last)] : one.samples;
    return { ...one, unit, samples: samples.map((sample) => ({ ...sample, ...mapped(sample.value) })) };
  });
  const collapsed = series.reduce((sum, { samples, points = samples }) => sum + points.length - samples.length, 0);
  return { series, received: series.length, collapsed };
}

// valuesOf converts the response to an instantRequest to a list of { labels, metric, samples: [{ value, time }] }.
function valuesOf(response, query) {
  if (query.mode === "sql") {
    const newest = (points) => points.reduce((a, b) => (b[0] >= a[0] ? b : a));
    const samplesOf = (points) => (query.view === "stat" ? [{ value: newest(points)[1] }] :
      points.map(([time, value]) => ({ value, time: time ?? undefined })));
    return ofRows(response, null).map((series) => ({ ...series, samples: samplesOf(series.points) }));
  }
  if (isAggregate(query)) {
    const groups = response.groups ?? (response.aggregations[query.agg] === null ? [] : [response]);
    return groups.map(({ tags = {}, aggregations }) =>
      ({ labels: tags, samples: [{ value: aggregations[query.agg] }] }));
  }
  const { resultType, result } = response.data;
  if (resultType === "string") return [{ labels: {}, samples: [{ value: result[1] }] }];
  if (resultType === "scalar") return [{ labels: {}, samples: [{ value: valueOf(result) }] }];
  return result.map(({ metric: { __name__: metric, ...labels }, value, histogram, values = [], histograms = [] }) => {
    if (resultType === "vector") return { labels, metric, samples: [{ value: valueOf(value ?? histogram) }] };
    const samples = [...values, ...histograms].map((pair) => ({ value: valueOf(pair), time: pair[0] * 1000 }));
    return { labels, metric, samples };
  });
}
