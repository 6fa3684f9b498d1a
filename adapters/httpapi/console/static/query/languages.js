// @ts-check
// What the text of a query says, for each language in which it can be written. The folder sources runs it.

import { metricNames, oneLine } from "../promql/lexer.js";
import { periods } from "../promql/periodcall.js";
import { selectorOf, selectorsIn, selectorsInSQL } from "../promql/selector.js";
import { countsInWindow, isAcrossSeries, isAggregate, isRunning, labelOf } from "./functions.js";

/**
 * @typedef {object} Language
 * @property {string} label
 * @property {"metric" | "promql" | "sql"} input the field without which there is nothing to run
 * @property {number} usualLines how many lines a chart has at most, unless somebody has chosen
 * @property {(query: Query) => string} name for where its lines are named, too
 * @property {(query: Query) => string} title
 * @property {(query: Query) => string[]} metrics those that it names; for SQL, their selectors
 * @property {(query: Query) => boolean} namesAllMetrics whether metrics returns the names of all that it reads
 * @property {(query: Query) => string[]} metricSelectors for all series of the metrics that it reads
 * @property {(query: Query) => string[]} spacedSelectors those whose spacing affects it
 * @property {(query: Query) => boolean} hasWindows whether its values belong to windows, and not to instants
 * @property {(query: Query) => boolean} followsWindows whether those are the windows of /aggregate
 * @property {(query: Query) => boolean} cutsWindows whether it puts each sample into exactly one window, and does not
 *   look back from each step as far as it needs
 */

// PromQL and SQL without these variables run as written.
const dependsOnStep = /\$(window|bucket|\{?__(window|(rate_)?interval))/;
const cutsAtSteps = /\$\{?__(interval|window)|(\$|time_)bucket/i;

/** @type {Language} */
const form = {
  label: "Form",
  input: "metric",
  usualLines: 20,
  name(query) {
    const { agg, metric, part, of } = query;
    if (isRunning(query)) return `${periods[query.period].noun}-to-date ${agg} of ${metric}`;
    if (agg === "share" && part !== "") return `share of ${metric} with ${part}`;
    if (agg === "count_distinct" && of !== "") return `count_distinct of ${of} in ${metric}`;
    return agg === "series_each" ? metric : `${labelOf(agg)} of ${metric}`;
  },
  title: (query) => form.name(query) + (query.by === "" ? "" : ` by ${query.by}`),
  metrics: ({ metric }) => (metric === "" ? [] : [metric]),
  namesAllMetrics: () => true,
  metricSelectors: ({ metric }) => [selectorOf({ metric, filters: [] })],
  spacedSelectors: (query) => (query.metric === "" ? [] : [selectorOf(query)]),
  hasWindows: () => true,
  followsWindows: () => true,
  cutsWindows: isAggregate,
};

/** @type {Language} */
const promql = {
  label: "PromQL",
  input: "promql",
  usualLines: 100,
  name: (query) => oneLine(query.promql),
  title: (query) => oneLine(query.promql),
  metrics: (query) => metricNames(query.promql),
  namesAllMetrics: (query) => !selectorsIn(query.promql).some((text) => text.startsWith("{")),
  metricSelectors: (query) => selectorsIn(query.promql).map((text) => text.split("{")[0] || text),
  spacedSelectors: (query) => (dependsOnStep.test(query.promql) ? selectorsIn(query.promql) : []),
  hasWindows: (query) => /\$\{?__window/.test(query.promql),
  followsWindows: (query) => promql.hasWindows(query),
  cutsWindows: (query) => cutsAtSteps.test(query.promql),
};

/** @type {Language} */
const sql = {
  label: "SQL",
  input: "sql",
  usualLines: Infinity,
  name: () => "SQL",
  title: () => "SQL",
  metrics: (query) => selectorsInSQL(query.sql),
  namesAllMetrics: () => false,
  metricSelectors: (query) => selectorsInSQL(query.sql),
  spacedSelectors: (query) => (dependsOnStep.test(query.sql) ? selectorsInSQL(query.sql) : []),
  hasWindows: (query) => /\$bucket\b|time_bucket\(\s*\$window/i.test(query.sql),
  followsWindows: () => false,
  cutsWindows: (query) => cutsAtSteps.test(query.sql),
};

/** By the parameter mode. */
export const languages = { form, promql, sql };

/** @param {Query} query */
export const languageOf = ({ mode }) => languages[mode];

/** @param {Query} query */
export const metricsOf = (query) => languageOf(query).metrics(query);

/** @param {Query} query */
export const namesAllMetrics = (query) => languageOf(query).namesAllMetrics(query);

/** @param {Query} query */
export const hasWindows = (query) => languageOf(query).hasWindows(query);

/** @param {Query} query */
export const followsWindows = (query) => languageOf(query).followsWindows(query);

/**
 * coversRange reports whether the table of a query covers the whole time range, and not only its end.
 * @param {Query} query
 */
export const coversRange = (query) => followsWindows(query) && (!isAcrossSeries(query) || countsInWindow(query));
