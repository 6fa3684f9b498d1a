// @ts-check
// The arguments by which aggregate() covers a calendar period, in expressions as the console writes them.

import { parseDuration } from "./ruleexpr.js";

/**
 * @typedef {object} Period
 * @property {string} noun
 * @property {string} range covers the longest such period in any zone
 * @property {string} width of the sliding range that is like it
 * @property {string} sliding that width in words
 * @property {string} from the time at which the current one began
 */

/** @type {Record<string, Period>} by the value of the parameter period */
export const periods = {
  "1d": { noun: "day", range: "2d", width: "1d", sliding: "24 hours", from: "today" },
  "1w": { noun: "week", range: "8d", width: "7d", sliding: "7 days", from: "now/w" },
  "1mo": { noun: "month", range: "32d", width: "30d", sliding: "30 days", from: "now/M" },
  "1y": { noun: "year", range: "367d", width: "365d", sliding: "365 days", from: "now/y" },
};

/** @param {string} text */
export const isCalendarPeriod = (text) => Object.hasOwn(periods, text);

/** @type {(period: string, zone: string) => string} */
export const periodArguments = (period, zone) => `, "period=${period}"${zone === "UTC" ? "" : `, "timezone=${zone}"`}`;

/** Matches the arguments of a call that concern its period. */
export const everyPeriodArgument = /, "(?:period|timezone|window_offset|grace)=[^"]*"/g;

/**
 * periodIn returns the period of an expression's first call that has one, or "".
 * @param {string} expr
 */
export const periodIn = (expr) => /,\s*["'`]period=(1d|1w|1mo|1y)["'`]/.exec(expr)?.[1] ?? "";

/** @param {string} expr */
export const zoneIn = (expr) => /,\s*["'`]timezone=([^"'`]+)/.exec(expr)?.[1] ?? "UTC";

/**
 * graceIn returns milliseconds, which are 0 without a grace.
 * @param {string} expr
 */
export const graceIn = (expr) => parseDuration(/,\s*["'`]grace=(\w+)/.exec(expr)?.[1]);

/** @param {string} expr */
export const withoutGrace = (expr) => expr.replace(/, "grace=\w+"/g, "");

/**
 * withoutCalendar removes the arguments that say when the periods of an expression begin.
 * @param {string} expr
 */
export const withoutCalendar = (expr) => expr.replace(/, "(?:timezone|window_offset)=[^"]*"/g, "");

/**
 * readsEachStep reports whether a range query of an expression reads a whole period for each of its steps.
 * @param {string} expr
 */
export const readsEachStep = (expr) =>
  periodIn(expr) !== "" && /,\s*["'`](p[\d.]+|stddev|rate|count_distinct|share_of_\w+)["'`]/.test(expr);
