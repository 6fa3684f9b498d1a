// Some series of one metric, written for PromQL and for relabeling. A selection is { metric, label, value }: all series
// of the metric, those that have the label, or those in which it has the value. What is not given is null.

import { anyOf } from "../promql/selector.js";

// quoted writes a string that PromQL and YAML read alike. It escapes what they reject, and what cannot be seen.
function quoted(text) {
  const escape = (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(text).replace(/[\p{Cc}\p{Bidi_Control}\u2028\u2029\ufeff\ufffd-\uffff]/gu, escape);
}

const labelName = (label) => (/^[a-zA-Z_]\w*$/.test(label) ? label : quoted(label));

// selectors returns the selector of the selected series and, unless these are all, that of the metric's other series.
// It uses no regular expression, so no character of a name or value can select more.
export function selectors({ metric, label, value }) {
  const name = `__name__=${quoted(metric)}`;
  if (label === null) return [`{${name}}`];
  const operators = value === null ? ["!=", "="] : ["=", "!="];
  return operators.map((operator) => `{${name}, ${labelName(label)}${operator}${quoted(value ?? "")}}`);
}

// relabelConfig returns the part of a scrape job that drops new samples of the selected series.
export function relabelConfig({ metric, label, value }) {
  const sources = ["__name__"];
  const patterns = [anyOf([metric])];
  if (label !== null) {
    sources.push(quoted(label));
    patterns.push(value === null ? ".+" : anyOf([value]));
  }
  return [
    "metric_relabel_configs:",
    `  - source_labels: [${sources.join(", ")}]`,
    `    regex: ${quoted(patterns.join(";"))}`,
    "    action: drop",
  ].join("\n");
}
