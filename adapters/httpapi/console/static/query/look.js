// @ts-check
// How a chart is drawn: as lines or bars, stacked or not, and with which axis and thresholds.

import { isAdditive, isRunning, isTotal } from "./functions.js";
import { boundariesOf, parseThresholds } from "./thresholds.js";

/** @type {Record<string, { style: string, stack: string }>} the parameters of a chart, by the label of their choice */
export const looks = {
  lines: { style: "", stack: "" },
  "stacked areas": { style: "", stack: "1" },
  bars: { style: "bars", stack: "" },
  "stacked bars": { style: "bars", stack: "1" },
};

/** @param {Query} chart */
export const hasBars = ({ view, style }) => view === "" && style === "bars";

/** @param {Query} chart */
export const isStacked = ({ stack }) => stack === "1";

/**
 * lookOf returns a key of looks.
 * @param {Query} chart
 */
export function lookOf(chart) {
  if (chart.style === "bars") return isStacked(chart) ? "stacked bars" : "bars";
  return isStacked(chart) ? "stacked areas" : "lines";
}

/** @type {Record<string, { bar: string, shares: string }>} like looks, for a stat */
export const statLooks = {
  numbers: { bar: "", shares: "" },
  gauges: { bar: "gauge", shares: "" },
  ranking: { bar: "ranking", shares: "" },
  shares: { bar: "ranking", shares: "1" },
};

/**
 * hasTop reports whether somebody has chosen to see only the highest series.
 * @param {{ top: string }} chart
 */
export const hasTop = ({ top }) => Number(top) > 0;

/**
 * isRanking reports whether a stat is a sorted list with bars, as its top series always are.
 * @param {{ view: string, bar: string, top: string }} chart
 */
export const isRanking = (chart) =>
  chart.view === "stat" && (chart.bar === "ranking" || (chart.bar === "" && hasTop(chart)));

/**
 * statLooksFor returns the keys of statLooks that suit the queries of a stat.
 * @param {Query[]} queries
 */
export function statLooksFor(queries) {
  const unsuited = [!queries.every(isAdditive) && "shares", queries.some(hasTop) && "numbers"];
  return Object.keys(statLooks).filter((look) => !unsuited.includes(look));
}

/**
 * statLookOf returns a key of statLooks.
 * @param {Query} chart
 */
export function statLookOf(chart) {
  if (chart.bar === "ranking") return chart.shares === "1" ? "shares" : "ranking";
  if (isRanking(chart)) return "ranking";
  return chart.bar === "" ? "numbers" : "gauges";
}

export const tops = ["5", "10", "20", "50", "100", "500"].map((n) => [n, `top ${n}`]);

export const decimalsChoices = [["", "auto"], "0", "1", "2", "3", "4", "5", "6"];

/**
 * decimalsOf returns undefined unless a query says how many decimals its values have.
 * @param {{ decimals?: string }} query
 */
export const decimalsOf = ({ decimals = "" }) => (/^1?\d$/.test(decimals) ? Number(decimals) : undefined);

/**
 * drawingOf returns the options of Chart.show that a chart's URL holds.
 * @param {Query} chart
 */
export function drawingOf(chart) {
  const { axis, min, max, thresholds, figures } = chart;
  const boundaries = boundariesOf(parseThresholds(thresholds));
  const shares = isStacked(chart) && chart.shares === "1" && chart.bar === ""; // and not those of a ranking
  const log = axis === "log";
  return { log, min, max, bars: hasBars(chart), stacked: isStacked(chart), shares, boundaries, figures };
}

/**
 * lookAfterEdit returns the parameters that change with the queries of a chart: totals become bars, and what is no
 * total any more becomes lines. The groups of one total add up, so they are stacked.
 * @param {Query[]} before
 * @param {Query[]} after
 */
export function lookAfterEdit(before, after) {
  const isBar = (/** @type {Query} */ query) => isTotal(query) && !isRunning(query);
  const [wereTotals, areTotals] = [before, after].map((all) => all.length > 0 && all.every(isBar));
  if (!areTotals) return wereTotals ? looks.lines : {};
  if (wereTotals) return {};
  return after.length === 1 ? looks["stacked bars"] : looks.bars;
}
