// Runs the queries of a chart and turns their results into lines, or into one value for each series.

import { counted } from "../base/format.js";
import { unitOf } from "../base/unit.js";
import { byCategory, categoryWidth } from "./categories.js";
import { columnOfLabel, parseColumns } from "./columns.js";
import { fitToDates } from "./dates.js";
import { withEarlier } from "./earlier.js";
import { keepsBothEnds, outermost } from "./extremes.js";
import { isAdditive } from "./functions.js";
import { fetchHostNames } from "./hostnames.js";
import { hasWindows } from "./languages.js";
import { align, greatest } from "./lines.js";
import { decimalsOf, hasBars, isStacked, statLookOf } from "./look.js";
import { mapperOf } from "./mappings.js";
import { merged } from "./merge.js";
import { briefNames, distinct, named } from "./naming.js";
import { isTruncation, omissionOf, topOf } from "./omitted.js";
import { addsUp, fetchUnlisted, fetchWhole, othersOf } from "./others.js";
import { problemOf } from "./problem.js";
import { hasInput, linesMax, queries, range, shortly, widthOf, windowOf } from "./query.js";
import { analyzeQuery } from "./queryanalysis.js";
import { resolved } from "./range.js";
import { reduced, reducerOf } from "./reduce.js";
import { withSpacing } from "./spacing.js";
import { levelOf, parseThresholds } from "./thresholds.js";
import { fillVariables } from "./windows.js";
import { addsOverTime, sourceOf } from "./sources/source.js";

// runQueries runs all queries of a chart concurrently. It returns the queries (all), what run returns for each
// (results), the lines with the unit of the first query (data) and their time range (span). For a single SQL query,
// rows has the response, which may yield no lines, unless its lines are compared with earlier ones.
export async function runQueries(chart, signal) {
  const all = inCommonWindows(await prepare(chart, signal));
  const ends = range(chart);
  const results = await runAll(all, ends, linesOf, signal);
  const briefs = briefNames(all.map(shortly));
  const lines = results.flatMap(({ series }, i) =>
    (all.length === 1 ? series : series.map((one) => ofSeveral(one, all[i], i, briefs[i]))));
  const incomplete = results.some((result) => result.incomplete && !result.hasOthers);
  const data = { ...align(distinct(distinct(lines), "fullName")), unit: results[0]?.unit, incomplete };
  const rows = lines.some(({ earlier }) => earlier) ? null : sqlRowsOf(all, results);
  const bars = rows !== null && lines.length === 0 && hasBars(chart) ? categoryBars(rows, all[0]) : undefined;
  if (bars !== undefined) return { all, results, rows, span: bars.span, data: { ...data, ...align(bars.lines) } };
  const span = rows === null || all[0].sql.includes("$from") ? withRoomForEarlier(ends, lines) : spanOf(data, chart);
  return { all, results, data, rows, span };
}

// categoryBars returns the lines and the span for rows without a time, or undefined if they cannot be drawn.
function categoryBars(untimed, query) {
  const { rows, categories } = byCategory(untimed) ?? {};
  if (rows === undefined) return undefined;
  const ofCategories = { step: categoryWidth, width: categoryWidth, window: undefined, partial: [] };
  const lines = linesOf(rows, query, query.analysis).all.map((line) => ({ ...line, ...ofCategories }));
  return { lines, span: { from: 0, to: categories.length * categoryWidth - 1, categories } };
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
  return all.map((query) => ({ ...query, window, commonWindow: window }));
}

// runInstant is like runQueries for a stat or table. Each of rows has the labels, name, value and unit of a series, and
// the index of its query in all and results. A value is a number, a string or a native histogram. A range vector has a
// row for each sample, with its time. For the table of a single SQL query, sqlRows has the response. Rows in the
// unit of the first query have the level that the chart's thresholds give them, unless their query has its own.
export async function runInstant(chart, signal) {
  const all = await prepare(chart, signal);
  const ends = range(chart);
  const results = await runAll(all, ends, instantOf, signal);
  const rows = results.flatMap(({ series }, i) => series.flatMap(({ labels, metric, name, samples, unit, decimals }) => {
    const { unlisted } = results[i];
    const withName = metric === undefined ? labels : { __name__: metric, ...labels };
    return samples.map((sample) => ({ labels: withName, name, ...sample, unit, decimals, query: i, unlisted }));
  }));
  const thresholds = parseThresholds(chart.thresholds);
  for (const row of rows.filter(({ unit }) => unit === results[0].unit)) row.level ??= levelOf(row.value, thresholds);
  if (chart.view !== "table") return { all, results, rows, sqlRows: null };
  const columns = parseColumns(chart.columns);
  const joined = chart.merge === "1" ? merged(rows, (label) => columnOfLabel(columns, label).unmerged) : rows;
  return { all, results, rows: joined, sqlRows: sqlRowsOf(all, results) };
}

function sqlRowsOf(all, results) {
  if (all.length !== 1 || results[0].failure !== undefined) return null;
  return sourceOf(all[0]).rows?.(results[0].response) ?? null;
}

function runAll(all, ends, convert, signal) {
  return Promise.all(all.map(async (query) => run(await fitToDates(resolved(query, ends), signal), convert, signal)));
}

// run sends the requests of a prepared query. It returns them, the response or failure, the series that convert finds
// in it, their unit, the warnings, whether series are missing (incomplete), whether one more adds those up
// (hasOthers), the sum of the missing ones for the shares of a ranking (unlisted), whether the query orders them, and
// the words for a chosen limit (top).
async function run(query, convert, signal) {
  const source = sourceOf(query);
  const { analysis, unanalyzed, spacing: { failure: unmeasured } } = query;
  const sent = source.requests(query, analysis);
  const unit = unitOf(query, analysis);
  try {
    if (problemOf(query) !== "") throw new Error(problemOf(query));
    const [{ response, further = [] }, caveats, hostNames] = await Promise.all([
      source.fetch(sent, query, signal),
      source.caveats(query, signal).catch(({ message }) => [`This function may not suit the samples: ${message}`]),
      query.legend.includes("__host__") ? fetchHostNames(range(query)) : undefined,
    ]);
    sent.push(...further);
    const legend = fillVariables(query.legend, query);
    const { series, all } = convert(response, { ...query, legend, hostNames }, analysis, sent);
    const received = all.length;
    const ofNode = response.warnings ?? [];
    const truncated = ofNode.some(isTruncation);
    const total = await source.total(query, { received, truncated }, signal).catch(() => NaN);
    const incomplete = !(total <= series.length); // also if the total is unknown
    let whole = [];
    if (incomplete && addsUp(query)) { // after a failure, the warning says that series are missing
      whole = total === received ? all : await fetchWhole(sent, query, signal).catch(() => []);
    }
    const hasOthers = whole.length > 0;
    let unlisted = isAdditive(query) ? 0 : NaN;
    if (incomplete && isAdditive(query) && query.view === "stat" && statLookOf(query) === "shares") {
      unlisted = await fetchUnlisted(sent, series, query, signal).catch(() => NaN);
    }
    const counts = { shown: series.length, received, total, truncated, hasOthers };
    const omission = omissionOf(query, counts);
    const top = topOf(query, counts);
    const collapsed = series.reduce((sum, one) => sum + (one.collapsed ?? 0), 0);
    const warnings = [
      ...ofNode.filter((text) => !isTruncation(text)), ...caveats, omission, ...query.remarks ?? [],
      collapsed > 0 && `This view omits ${counted(collapsed, "value")} of the statement. Table has all rows.`,
      unanalyzed && `The unit and the last value may be wrong, since the analysis failed: ${unanalyzed.message}`,
      unmeasured && `The window may be too short for the samples: ${unmeasured.message}`,
    ].filter(Boolean);
    if (hasOthers) series.push(othersOf(whole, series));
    const ordered = source.isOrdered(analysis);
    const result = { requests: sent, response, series, unit, warnings, incomplete, hasOthers, unlisted, ordered, top };
    const read = (earlier) => readAll({ ...earlier, legend, hostNames }, convert, signal);
    return await withEarlier(result, query, { read, signal });
  } catch (failure) {
    return { requests: sent, failure, series: [], unit, warnings: [] };
  }
}

// readAll returns all series that the node sends for a prepared query, with the requests and the node's warnings.
async function readAll(query, convert, signal) {
  const source = sourceOf(query);
  const sent = source.requests(query, query.analysis);
  const { response } = await source.fetch(sent, query, signal);
  const { all } = convert(response, query, query.analysis, sent);
  return { all, sent, warnings: response.warnings ?? [] };
}

// withRoomForEarlier extends a range to the earlier values that lie outside it, such as October 31 after November 30.
function withRoomForEarlier(ends, lines) {
  const span = { ...ends };
  for (const { earlier, width } of lines.filter((line) => line.earlier && line.width)) {
    for (const [time] of earlier.points.filter(([, value]) => value !== null)) {
      if (time + width <= ends.from) span.from = Math.min(span.from, time);
      if (time > ends.to) span.to = Math.max(span.to, time + width);
    }
  }
  return span;
}

// spanOf returns the time range of the lines, for a statement that chose its own.
function spanOf({ times }, chart) {
  return times.length === 0 ? range(chart) : { from: times[0], to: Math.max(times.at(-1), times[0] + 1000) };
}

// linesOf returns the series to draw, and all that were received. Each says whether a partial window makes its values
// smaller (additive). width is that of the windows, if there are any; shapes.js describes window.
function linesOf(response, query, analysis) {
  const window = hasWindows(query) ? windowOf(query) : undefined;
  const common = {
    unit: unitOf(query, analysis), window, width: window && widthOf(window), additive: addsOverTime(query, analysis),
    mirrored: query.mirror === "1", unstacked: query.unstacked === "1", decimals: decimalsOf(query),
  };
  const all = sourceOf(query).series(response, query, analysis).map((one) => ({ ...common, ...one }));
  return { series: [...(keepsBothEnds(query) ? outermost : greatest)(all, linesMax(query))], all };
}

// ofSeveral makes a series' names say which of several queries it belongs to, unless a template names it. The labels
// come first, since a tooltip cuts long names.
function ofSeveral(series, query, index, brief) {
  const plain = Object.keys(series.labels).length === 0 && query.mode !== "sql" && !series.isOthers;
  const name = series.isAlone && query.mode !== "sql" && !series.isOthers ? brief : `${series.name}: ${brief}`;
  return {
    ...series,
    name: series.hasLegend ? series.name : name,
    fullName: plain ? shortly(query) : `${shortly(query)}: ${series.fullName}`,
    key: index === 0 ? series.key : `${index} ${series.key}`,
    source: shortly(query),
    query: index,
  };
}

// instantOf is like linesOf for a stat or table.
function instantOf(response, query, analysis, sent) {
  const unit = unitOf(query, analysis);
  const mapped = mapperOf(query.mappings);
  const own = parseThresholds(query.levels);
  const marked = (sample) => {
    const { text, level } = mapped(sample.value);
    return { ...sample, text, level: level ?? (query.levels === "" ? undefined : levelOf(sample.value, own)) };
  };
  const series = named(sourceOf(query).values(response, query), query).map((one) => {
    const samples = reducerOf(query) ? [reduced(one.samples, query, sent.at(-1).last)] : one.samples;
    return { ...one, unit, decimals: decimalsOf(query), samples: samples.map(marked) };
  });
  return { series, all: series };
}
