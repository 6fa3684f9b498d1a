// @ts-check
// The settings that were chosen for certain metrics, and end when a query is edited to read others.

import { isTotal } from "./functions.js";
import { metricsOf } from "./languages.js";
import { looks } from "./look.js";
import { hasInput, together } from "./query.js";
import { asForm } from "./spacing.js";
import { translatedView, translation } from "./translate.js";

/** @type {(names: string[]) => Record<string, string>} */
const cleared = (names) => Object.fromEntries(names.map((name) => [name, ""]));

export const noQuerySettings = cleared([
  "unit", "decimals", "levels", "ref", "reduce", "mappings", "mirror", "unstacked", "listed",
]);
const noChartSettings = cleared(["shares", "merge", "text", "empty", "caption", "bar", "columns", "own_range"]);

/**
 * endedOfQuery returns the parameters of a query that an edit resets.
 * @param {Query} before
 * @param {Query} after
 */
export function endedOfQuery(before, after) {
  const [old, current] = [before, after].map((query) => [...new Set(metricsOf(query))].sort().join());
  return old === "" || old === current ? {} : noQuerySettings;
}

/**
 * endedOfChart returns the parameters of a chart that are reset once it has none of its metrics any more. Totals of the
 * form keep their style, which suits any metric.
 * @param {Query[]} before
 * @param {Query[]} after
 */
export function endedOfChart(before, after) {
  const [old, current] = [before, after].map((all) => all.flatMap(metricsOf));
  if (old.length === 0 || current.some((metric) => old.includes(metric))) return {};
  return after.every(isTotal) ? noChartSettings : { ...noChartSettings, ...looks.lines };
}

/**
 * inMode returns the chart with its query i in another language, which starts from the form's query unless that editor
 * has the user's own text.
 * @param {Query[]} all
 * @param {number} i
 * @param {Query["mode"]} mode
 * @returns {Query}
 */
export function inMode(all, i, mode) {
  const query = all[i];
  // A translation from Explore, or from an earlier version, takes the variables for text.
  const translated = translatedView(query) ?? translatedView({ ...query, variables: [] });
  /** @type {Query} */
  const before = translated === undefined ? query : { ...query, mode: "form", [query.mode]: "" };
  const next = { ...before, mode };
  const translates = !hasInput(next) && query.metric !== "";
  const origin = translates ? asForm(next) : next;
  const text = translates ? { [mode]: translation(query, mode) } : {};
  const switched = { ...next, ...endedOfQuery(before, origin), ...text };
  const having = (/** @type {Query} */ one) => all.map((other, j) => (j === i ? one : other));
  return { ...together(having(switched)), ...endedOfChart(having(before), having(origin)) };
}
