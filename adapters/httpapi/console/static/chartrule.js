// @ts-check
// Turns the query of a chart into the values that a rule watches. They do not depend on the chart's time range.

import { eventTotal } from "./chartcondition.js";
import { milliseconds, units } from "./format.js";
import { metricNames } from "./lexer.js";
import { fetchMetadata } from "./metadata.js";
import { addsOverTime, analyzeQuery, comparesSamples } from "./queryanalysis.js";
import { spans } from "./range.js";
import { measureSpacing, spacingOf } from "./spacing.js";
import { current, promqlOf } from "./translate.js";
import { unitOf } from "./unit.js";
import { fillVariables, widthOf, windowOf, windows } from "./windows.js";

/**
 * @typedef {object} Watched
 * @property {string} expr without variables
 * @property {string} unit
 * @property {number} step the milliseconds between the values that the rule must look at to miss none
 * @property {number} total the milliseconds that each value adds up, or 0 if it is no total
 * @property {string} kind "totals" of events, which are 0 without any; other values of "events", which have gaps; or
 *   "series"
 * @property {boolean} [isOperand] whether a comparison can follow expr as it is
 */

const totalWidth = 5 * units.m;
const stepMax = 15 * units.s;
const unscheduledStepMax = 5 * units.s;

/**
 * watchedOf takes the window that the user chose, or else that of the shortest time range, which has the highest peaks.
 * @param {Query} chart
 * @returns {Promise<Watched>}
 */
export async function watchedOf(chart) {
  const promql = chart.promql.replace(/(\$\{?__)interval/g, "$1window"); // a rule has no partial windows
  const query = { ...chart, promql, span: spans[0], from: "", to: "", view: "", top: "" };
  const subquery = { ...query, promql: `(${promql}\n)[$__interval:]` }; // depends on the spacing in any case
  const failure = await measureSpacing(subquery);
  if (failure !== undefined) throw failure;
  const analysis = await analyzeQuery(query);
  const window = query.window === "auto" ? automaticWindow(query, analysis) : query.window;
  const { interval, regular } = spacingOf(query);
  const isBusy = !regular && interval > 0 && interval < units.m; // its last event does not stand for the others
  const isGauge = query.mode === "form" && query.agg === "series_each" && query.window === "auto" && !isBusy;
  let source = promql;
  if (query.mode === "form") source = (isGauge ? current : promqlOf)({ ...query, window });
  const expr = fillVariables(source, query, { step: widthOf(window) });
  const total = addsOverTime(query, analysis) ? widthOf(window) : 0;
  const hasGaps = !regular && source.includes("__window") && widthOf(window) < totalWidth;
  const otherKind = hasGaps && total === 0 ? "events" : "series";
  return {
    expr,
    kind: await addsEvents(expr) ? "totals" : otherKind,
    unit: unitOf(chart, analysis),
    step: Math.min(stepFor(spacingOf(subquery)), query.window === "auto" ? Infinity : widthOf(window)),
    total,
  };
}

/**
 * addsEvents reports whether an expression sums or counts the samples of a metric that is not declared a gauge.
 * @param {string} expr
 */
async function addsEvents(expr) {
  if (!eventTotal.test(expr)) return false;
  const [metric] = metricNames(expr);
  return metric === undefined || (await fetchMetadata(undefined, metric))(metric).type !== "gauge";
}

/**
 * @param {Query} query
 * @param {import("./analysis.js").Analysis} [analysis]
 */
function automaticWindow(query, analysis) {
  const finest = windowOf(query);
  const forSamples = comparesSamples(analysis) ? 4 * spacingOf(query).interval : 0;
  const least = Math.max(widthOf(finest), forSamples, addsOverTime(query, analysis) ? totalWidth : 0);
  return windows.find((window) => milliseconds(window) >= least) ?? finest;
}

/**
 * stepFor returns a step that meets each sample before the next one replaces it, in whole seconds.
 * @param {{ interval: number, regular: boolean, jitter: boolean }} spacing
 */
function stepFor({ interval, regular, jitter }) {
  if (interval === 0) return unscheduledStepMax;
  const step = regular && !jitter ? Math.min(stepMax, interval) : Math.min(unscheduledStepMax, interval / 2);
  return Math.max(1, Math.floor(step / units.s)) * units.s;
}
