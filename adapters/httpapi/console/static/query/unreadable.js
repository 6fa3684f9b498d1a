// @ts-check
// Finds the parameters of a chart that read drops or replaces, after which it would show another number. The import
// has the same checks in package chartparams, and both are tested with one list of cases.

import { milliseconds } from "../base/format.js";
import { isZone } from "../base/zone.js";
import { filterForms, parseFilter } from "../promql/filter.js";
import { periods } from "../promql/periodcall.js";
import { comparisons } from "./comparison.js";
import { languages } from "./languages.js";
import { chartNames, queryNames } from "./query.js";
import { range } from "./range.js";
import { isReducer } from "./reduce.js";
import { areThresholds } from "./thresholds.js";
import { widthOf } from "./windows.js";

/** @typedef {{ isValid: (value: string) => boolean, expected: string }} Check */

/** @type {(values: string[], expected?: string) => Check} */
const oneOf = (values, expected = `one of ${values.join(", ")}`) =>
  ({ isValid: (value) => values.includes(value), expected });

/** @type {Check} */
const time = {
  isValid: (text) => Number.isFinite(range({ from: text, to: "", span: "1h" }).from),
  expected: "a time such as 2026-12-22, -3d, today or now-1M/M",
};
/** @type {Check} */
const condition = { isValid: (text) => parseFilter(text) !== null, expected: filterForms };
/** @type {Check} */
const thresholds = { isValid: areThresholds, expected: "levels such as ok,80:warning,90:critical" };

/** @type {Map<string, Check>} */
const checks = new Map(Object.entries({
  mode: oneOf(Object.keys(languages)),
  filter: condition,
  part: condition,
  period: oneOf(Object.keys(periods)),
  reduce: { isValid: isReducer, expected: "a calculation such as last, mean, min or max" },
  span: {
    isValid: (text) => text === "all" || milliseconds(text) > 0,
    expected: "a duration such as 6h or 30d, or all; for a month, from=-1mo",
  },
  from: time,
  to: time,
  window: { isValid: (text) => text === "auto" || widthOf(text) > 0, expected: "a duration such as 5m, 1d or 1mo" },
  view: oneOf(["stat", "table", "hosts"], "stat or table, or none for a chart"),
  compare: oneOf([...comparisons.keys()]),
  top: { isValid: (text) => /^(all|[1-9]\d*)$/.test(text), expected: "a number of series, or all" },
  zone: { isValid: isZone, expected: "local, UTC, or a name such as Europe/Rome" },
  thresholds,
  levels: thresholds,
}));

/**
 * unreadableIn returns a message for each value that cannot be read, and the names that no chart has.
 * @param {string} search as for read
 */
export function unreadableIn(search) {
  const chart = new URLSearchParams(search);
  const parts = [chart, ...chart.getAll("also").map((text) => new URLSearchParams(text))];
  const messages = [];
  const unknown = [];
  for (const part of parts) {
    const known = part === chart ? parameterNames : queryNames;
    for (const [name, value] of part) {
      const check = checks.get(name);
      if (!known.includes(name)) unknown.push(name);
      else if (value !== "" && check?.isValid(value) === false) {
        messages.push(`The ${name} “${value}” cannot be read; expected ${check.expected}.`);
      }
    }
  }
  const [from, to] = ["from", "to"].map((name) => chart.get(name) ?? "");
  const ends = range({ from, to, span: "1h" });
  if (ends.from >= ends.to) messages.push(`The range from ${from} to ${to || "now"} is empty.`);
  return { messages, unknown };
}

/** Of a chart with its first query. A link from a panel to Explore has a title. */
export const parameterNames = [...queryNames, ...chartNames, "also", "title"];
