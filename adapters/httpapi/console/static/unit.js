// The units of values: as chosen, or by the ends of metrics' names, such as _seconds and _bytes.

import { bytes, moment, number } from "./format.js";

const day = 86400;
const timeSteps = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200]
  .concat(Array.from({ length: 12 }, (_, power) => 10 ** power).flatMap((n) => [n * day, 2 * n * day, 5 * n * day]));
const byteSteps = Array.from({ length: 64 }, (_, power) => 2 ** power);

// Each unit has a label to choose it by, and writes a value. steps are the distances between the labels of an axis, where
// they are not those of decimal numbers.
const known = {
  number: { label: "number", write: number },
  own: { label: "number, own axis", write: number },
  persecond: { label: "/s", write: (value, digits) => `${number(value, digits)}/s` },
  seconds: { label: "seconds", write: span, steps: timeSteps },
  milliseconds: { label: "ms", write: (value, digits) => span(value / 1000, digits), steps: timeSteps.map((s) => s * 1000) },
  bytes: { label: "bytes", write: bytes, steps: byteSteps },
  bytespersecond: { label: "bytes/s", write: (value, digits) => `${bytes(value, digits)}/s`, steps: byteSteps },
  percent: { label: "%", write: (value, digits) => `${number(value, digits)} %` },
  ratio: { label: "% of 1", write: (value, digits) => `${number(value * 100, digits)} %` },
};

export const unitChoices = Object.entries(known).map(([name, { label }]) => [name, label]);
export const stepsOf = (unit) => known[unit]?.steps;

// withUnit writes a value: 1.5 GiB, 20 µs, 3.2 h.
export function withUnit(value, unit, digits = 4) {
  return value === null || value === undefined ? "–" : (known[unit] ?? known.number).write(value, digits);
}

const spans = [[day, "d"], [3600, "h"], [60, "min"], [1, "s"], [1e-3, "ms"], [1e-6, "µs"], [1e-9, "ns"]];

const [datesFrom, datesTo] = [1e9, 1e10]; // so many seconds are no span, but a time since 1970: the years 2001 to 2286

function span(seconds, digits) {
  if (seconds === 0) return "0 s";
  if (seconds >= datesFrom && seconds < datesTo) return moment(seconds * 1000);
  const [size, name] = spans.find(([least]) => Math.abs(seconds) >= least * 0.999999) ?? spans.at(-1);
  return `${number(seconds / size, digits)} ${name}`;
}

const ends = [[/_seconds$/, "seconds"], [/_(milliseconds|millis|ms)$/, "milliseconds"], [/_bytes$/, "bytes"], [/_(percent|pct)$/, "percent"], [/_ratio$/, "ratio"]];
const aSecond = { number: "persecond", bytes: "bytespersecond" }; // what grows by seconds a second has none

function unitOfName(name) {
  const [, end] = ends.find(([pattern]) => pattern.test(name.replace(/_(total|sum)$/, ""))) ?? [null, "number"];
  return end;
}

// unitOf returns the unit of a query's values: the chosen one, or what the names say.
export function unitOf(query) {
  if (query.unit in known) return query.unit;
  if (query.mode === "sql") return "number";
  if (query.mode === "promql") return unitOfExpression(query.promql);
  if (query.agg === "count") return "number";
  const unit = unitOfName(query.metric);
  return query.agg === "rate" ? aSecond[unit] ?? "number" : unit;
}

// bare returns an expression without its strings, labels and ranges.
const bare = (text) => text.replace(/"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`/g, "").replace(/\{[^}]*\}|\[[^\]]*\]|\b(by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)/g, " ");

// metricsIn returns the names of the metrics in an expression.
export const metricsIn = (text) => bare(text).match(/(?<![\w:.])[a-zA-Z_:][\w:]*(?![\w:]*\s*\()/g)?.filter((name) => !/^(and|or|unless|offset|bool|inf|nan|[smhdwy])$/i.test(name)) ?? [];

// unitOfExpression knows sums and the like of one unit; what is multiplied, divided or counted is a number.
function unitOfExpression(text) {
  const plain = bare(text);
  if (/[*/%^<>=]|\b(count|count_values|count_over_time|changes|resets|absent|absent_over_time|timestamp|group|sgn)\b/.test(plain)) return "number";
  const quantile = /\bhistogram_quantile\b/.test(plain);
  const found = new Set(metricsIn(text).map((name) => unitOfName(quantile ? name.replace(/_bucket$/, "") : name)));
  if (found.size !== 1) return "number";
  const [unit] = found;
  return /\b(rate|irate|deriv)\b/.test(plain) && !quantile ? aSecond[unit] ?? "number" : unit;
}
