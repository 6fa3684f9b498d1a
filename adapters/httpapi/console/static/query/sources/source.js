// @ts-check
// The sources of a chart's values. Each knows the requests of one kind of query, and how to read their responses.

import { isAggregate } from "../functions.js";
import { aggregate } from "./aggregate.js";
import { acrossSeries, promql } from "./promql.js";
import { sql } from "./sql.js";

/**
 * @typedef {import("../../promql/analysis.js").Analysis} Analysis
 *
 * @typedef {object} Request
 * @property {string} path
 * @property {string} [method]
 * @property {string | object} [body]
 * @property {number} [offset] the milliseconds by which its values are dated earlier than they are evaluated
 * @property {number} [last] the time of its last step
 *
 * @typedef {object} Series of a chart, with the names of naming.js
 * @property {string} key
 * @property {object} labels
 * @property {string} [metric]
 * @property {[time: number, value: number | null, samples?: number][]} points of which a bar has the time of its start
 * @property {number} [step] the distance between its times, unless the query chose them
 * @property {number} [period] the time that each of its bars covers, if that is not the step
 * @property {number} [until] the end of the last of those periods
 * @property {boolean} [additive] in place of what addsOverTime says
 * @property {boolean} [summable] whether its values are totals of consecutive periods, so that their sum is one too
 * @property {boolean} [provisional] whether its partial values may lack late samples, although they are no totals
 * @property {number[]} [partial] the times whose values cover only a part of their window
 * @property {number[]} [omit] those of them that would mislead if they were drawn
 * @property {number} [collapsed] how many values it lacks, because they share their time with another
 *
 * @typedef {object} Instant a series of a stat or table
 * @property {object} labels
 * @property {string} [metric]
 * @property {{ value: unknown, time?: number }[]} samples
 * @property {number} [collapsed] how many values it lacks
 */

/**
 * The queries that a source gets have their spacing.
 * @template Response
 * @typedef {object} Source
 * @property {(query: Query, analysis?: Analysis) => Request[]} requests for the query's view
 * @property {(requests: Request[], query: Query, signal: AbortSignal) =>
 *   Promise<{ response: Response, further?: Request[] }>} fetch joins the responses, which may take further requests
 * @property {(response: Response, query: Query, analysis?: Analysis) => Series[]} series for a chart
 * @property {(response: Response, query: Query) => Instant[]} values for a stat or table
 * @property {(response: Response) => Row[]} [rows] if the response is a table by itself
 * @property {(query: Query, result: { received: number, truncated: boolean }, signal: AbortSignal) =>
 *   Promise<number>} total the number of series without a limit, or NaN
 * @property {(parameters: URLSearchParams) => void} [sumSeries] changes a chart's request to one for the sum of all
 *   series, if the node limits their number
 * @property {(query: Query, signal: AbortSignal) => Promise<string[]>} caveats
 * @property {(query: Query, analysis?: Analysis) => boolean} addsOverTime whether a value grows until its window ends
 * @property {(analysis?: Analysis) => boolean} isOrdered whether the order of the series is to be kept
 * @property {(query: Query) => boolean} canAlert whether a rule can compute the same
 */

/**
 * @param {Query} query
 * @returns {Source<any>}
 */
export const sourceOf = (query) => (isAggregate(query) ? aggregate : { form: acrossSeries, promql, sql }[query.mode]);

/**
 * @param {Query} query
 * @param {Analysis} [analysis] from analyzeQuery
 */
export const addsOverTime = (query, analysis) => sourceOf(query).addsOverTime(query, analysis);
