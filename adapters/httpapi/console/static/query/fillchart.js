// @ts-check
// Gives all queries of a chart the values of a dashboard's variables.

import { parseFilter, queries, together } from "./query.js";
import { fillSQL } from "./sqlvariables.js";
import { fillFilter, fillFilters, fillPlain, fillPromQL, fillTitle, namesIn } from "./variables.js";

/**
 * fillChart returns a chart with the chosen values in all its queries.
 * @param {Query} chart
 * @param {Chosen} chosen
 * @returns {Query}
 */
export function fillChart(chart, chosen) {
  return together(queries(chart).map((/** @type {Query} */ query) => {
    if (query.mode === "promql") {
      const [step, scrape] = [query.step, query.scrape].map((text) => fillPlain(text, chosen));
      const legend = fillTitle(query.legend, chosen);
      return { ...query, promql: fillPromQL(query.promql, chosen), legend, step, scrape };
    }
    if (query.mode === "sql") return { ...query, ...fillSQL(query, chosen) };
    return fillForm(query, chosen);
  }));
}

/**
 * fillForm returns a query with the chosen values in the conditions of its form.
 * @param {Query} query
 * @param {Chosen} chosen
 * @returns {Query}
 */
export function fillForm(query, chosen) {
  const part = parseFilter(query.part) === null ? query.part : fillFilter(query.part, chosen);
  return { ...query, part, filters: fillFilters(query.filters, chosen) };
}

/**
 * undefinedIn returns the references of a chart to variables that do not exist. The node rejects those in SQL.
 * @param {Query} chart
 * @param {Chosen} chosen
 */
export function undefinedIn(chart, chosen) {
  const texts = queries(chart).flatMap((/** @type {Query} */ { mode, promql, filters, part }) =>
    ({ promql, form: [...filters, part], sql: [] })[mode]);
  return [...new Set(namesIn(texts.join("\n")))].filter((name) => !chosen.has(name)).map((name) => `$${name}`);
}
