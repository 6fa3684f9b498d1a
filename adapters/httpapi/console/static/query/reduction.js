// @ts-check
// Names what a query does to the samples behind each of its values.

import { milliseconds, units } from "../base/format.js";
import { selectorsIn } from "../promql/selector.js";
import { barPeriodOf, hasTotal, lastBarOf } from "./bars.js";
import { coarseInterval } from "./events.js";
import { functionOf, isAggregate, isTotal, labelOf } from "./functions.js";
import { followsWindows } from "./languages.js";
import { hasBars } from "./look.js";
import { reducerOf } from "./reduce.js";
import { averagesSamples } from "./translate.js";
import { promDuration, widthOf, windowOf } from "./windows.js";

const last = "last sample";
const windowNames = new Map([["1m", "minute"], ["1h", "hour"], ["1d", "day"], ["1w", "week"], ["1mo", "month"]]);

/**
 * impliedReduction returns the function that reduces several samples of a series to one value, if the form does not
 * name it, and otherwise "". The spacing of the query must have been measured.
 * @param {Query} query
 */
function impliedReduction(query) {
  const width = query.view === "" ? widthOf(windowOf(query)) : 0;
  if (!["series_each", "series_avg", "series_sum"].includes(functionOf(query))) return "";
  if (query.agg !== "series_sum" && averagesSamples(query)) return "average";
  const { interval, regular, events } = query.spacing;
  const mayRepeat = events || interval >= coarseInterval; // also in a series that was not measured
  return mayRepeat || (interval > 0 && (!regular || width > interval)) ? last : "";
}

/**
 * subtitleOf names the functions of a panel's queries for its author: "sum per 1mo".
 * @param {Query[]} queries
 */
export const subtitleOf = (queries) => listed(queries.map(describe));

/**
 * readerSubtitleOf has only what a title cannot say: how samples were reduced unasked, and the automatic window of a
 * total.
 * @param {Query[]} queries
 * @param {{ hasOwnWindow: boolean }} panel whose window is the same in every time range
 */
export function readerSubtitleOf(queries, { hasOwnWindow }) {
  return listed(queries.map((query) => {
    if (!isAggregate(query)) return describeImplied(query);
    const growsWithWindow = query.view === "" && (isTotal(query) || query.agg === "count_distinct");
    return growsWithWindow && !hasOwnWindow ? `per ${windowNames.get(windowOf(query)) ?? windowOf(query)}` : "";
  }));
}

/**
 * reductionsOf is the subtitle for Explore, whose title names the functions that were chosen.
 * @param {Query[]} queries
 */
export const reductionsOf = (queries) => listed(queries.map(describeImplied));

/** @param {string[]} texts one for each query */
function listed(texts) {
  if (new Set(texts).size === 1) return texts[0];
  return texts.flatMap((text, i) => (text === "" ? [] : `query ${i + 1}: ${text}`)).join("; ");
}

/** @param {Query} query */
function describe(query) {
  const chosen = query.agg === "series_each" ? "" : labelOf(functionOf(query));
  if (isAggregate(query)) return query.view === "" ? `${chosen} per ${windowOf(query)}` : chosen;
  return [describeImplied(query), chosen].filter(Boolean).join(", ");
}

/** @param {Query} query */
function describeImplied(query) {
  if (query.mode === "promql") return [reducerOf(query)?.label, describeStep(query)].filter(Boolean).join(", ");
  const implied = impliedReduction(query);
  if (implied === "") return "";
  if (query.view === "") return `${implied} per ${windowOf(query)}`;
  return implied === last ? last : `${implied} of the last ${windowOf(query)}`;
}

/**
 * describeStep names the step of PromQL where its reader would expect another, or more than one sample of it.
 * @param {Query} query
 */
function describeStep(query) {
  const step = windowOf(query);
  const isLonger = widthOf(step) > milliseconds(query.step);
  const period = followsWindows(query) ? undefined : barPeriodOf(query);
  if (period !== undefined) return `a bar each ${step}, for the last ${promDuration(period)}`;
  const isPerStep = hasTotal(query.promql) && /\[\s*\$\{?__(rate_)?interval/.test(query.promql);
  if (isLonger && isPerStep) return `per ${step}, not per ${query.step}`;
  if (query.view !== "") return "";
  const lacksLastBar = hasBars(query) && !followsWindows(query) && lastBarOf(query, units.s) === undefined;
  if (lacksLastBar) return `complete steps of ${step} only`;
  const readsInstants = !query.promql.replace(/"(\\.|[^"\\])*"/g, "").includes("[");
  if (readsInstants && widthOf(step) > units.m && selectorsIn(query.promql).length > 0) return `${last} per ${step}`;
  return isLonger ? `step ${step}` : "";
}
