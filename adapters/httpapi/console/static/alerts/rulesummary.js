// @ts-check
// The summary of a rule that is made from a chart. It names the series, the value and the threshold.

import { writeQuantity } from "../base/quantity.js";
import { isImported } from "../base/unit.js";
import { splitJoins } from "../promql/joins.js";
import { metricNames, skeleton } from "../promql/lexer.js";

/**
 * @typedef {object} Summary
 * @property {string} text
 * @property {string} ending the part with the threshold
 * @property {string} [former] the text in the order that rules of earlier versions have
 */

/** @type {Record<string, string>} */
export const operators = {
  ">": "above", ">=": "at least", "<": "below", "<=": "at most", "==": "equal to", "!=": "other than",
};

// The host and the value come first, because lists and phones cut a summary short.
const host = "{{ with $labels.instance }}{{ . }}: {{ end }}{{ with $labels.host }}{{ . }}: {{ end }}";
const otherLabels = '{{ range $k, $v := $labels }}{{ if not (eq $k "__name__" "instance" "host") }}' +
  ", {{ $k }}={{ $v }}{{ end }}{{ end }}";
const labels = '{{ range $k, $v := $labels }}{{ if ne $k "__name__" }} {{ $k }}={{ $v }}{{ end }}{{ end }}';
const number = '{{ printf "%.6g" $value }}';
/** @type {Record<string, string | undefined>} */
const values = {
  bytes: "{{ humanize1024 $value }}B", bytespersecond: "{{ humanize1024 $value }}B/s", persecond: `${number}/s`,
  seconds: "{{ humanizeDuration $value }}", milliseconds: `${number} ms`,
  ratio: "{{ humanizePercentage $value }}", percent: `${number}%`,
};

/**
 * @param {import("../promql/analysis.js").Comparison} comparison whose threshold is NaN if it has none
 * @param {string} unit
 * @returns {Summary}
 */
export function summaryOf({ expr, operator, threshold }, unit) {
  const metrics = metricNames(splitJoins(expr).plain);
  const isDerived = /\b(bool|count|time)\b/.test(skeleton(expr)); // "probe_success is 1" must not count failures
  const subject = metrics.length === 1 && !isDerived ? metrics[0] : "The value";
  const limit = isImported(unit) ? threshold : writeQuantity(threshold, unit); // on the scale of the value
  const ending = `(${operators[operator]} ${Number.isNaN(threshold) ? "its limit" : limit})`;
  const predicate = `is ${values[unit] ?? number} ${ending}`;
  return { text: `${host}${subject} ${predicate}${otherLabels}`, ending, former: `${subject}${labels} ${predicate}` };
}

/**
 * updateSummary returns the text of a summary for another condition. In an edited one only the threshold changes.
 * @param {string} text
 * @param {Summary} before
 * @param {Summary} after
 */
export function updateSummary(text, before, after) {
  if (text === before.text) return after.text;
  if (text === before.former) return after.former ?? after.text;
  return before.ending === "" ? text : text.replace(before.ending, after.ending);
}
