// The units of values: as chosen, or by the suffixes of metrics' names, such as _seconds and _bytes.

import { currencyChoices, currencyOf, money, withSign } from "./currency.js";
import { bytes, grouped, moment, number, withDecimals } from "./format.js";

const day = 86400;
const timeSteps = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200]
  .concat(Array.from({ length: 12 }, (_, power) => 10 ** power).flatMap((n) => [n * day, 2 * n * day, 5 * n * day]));
const byteSteps = Array.from({ length: 64 }, (_, power) => 2 ** power);

// Each unit has a label to choose it by, and writes a value. steps are the distances between the labels of an axis,
// where they are not those of decimal numbers. whole is the value of 100 %.
const known = {
  number: { label: "number", write: number },
  own: { label: "number, own axis", write: number },
  persecond: { label: "/s", write: (value, digits) => `${number(value, digits)}/s` },
  seconds: { label: "seconds", write: span, steps: timeSteps },
  milliseconds: { label: "ms", write: (ms, digits) => span(ms / 1000, digits), steps: timeSteps.map((s) => s * 1000) },
  timestamp: { label: "Unix time", write: span, steps: timeSteps },
  bytes: { label: "bytes", write: bytes, steps: byteSteps },
  bytespersecond: { label: "bytes/s", write: (value, digits) => `${bytes(value, digits)}/s`, steps: byteSteps },
  percent: { label: "percent (0–100)", whole: 100, write: (value, digits) => `${number(value, digits)} %` },
  ratio: { label: "ratio (0–1)", whole: 1, write: (value, digits) => `${number(value * 100, digits)} %` },
};

// partsOf takes a unit apart, for writing and for reading values. Imported panels also have units such as
// "suffix:req/s", "si:W", which takes prefixes such as k, and "1024*bytes".
export function partsOf(unit) {
  const [, factor, base] = /^(\d[\de-]*)\*(\D.*)$/.exec(unit) ?? [];
  const [, kind, symbol] = /^(si|suffix):(.*)$/.exec(unit) ?? [];
  return { factor: Number(factor), base, kind, symbol };
}

export const isImported = (unit) => !Object.hasOwn(known, unit) && writerOf(unit) !== undefined;

// writerOf returns undefined for an unknown unit.
function writerOf(unit) {
  const { factor, base, kind, symbol } = partsOf(unit);
  if (base !== undefined) return (value, digits) => withUnit(value * factor, base, digits);
  if (currencyOf(unit)) return (value, digits) => withSign(number(value, digits), currencyOf(unit));
  if (kind === "suffix") return (value, digits) => `${number(value, digits)} ${symbol}`;
  if (kind === "si") return (value, digits) => number(value, digits).replace(/\D?$/, " $&") + symbol;
  return known[unit]?.write;
}

export const unitChoices = [...Object.entries(known).map(([name, { label }]) => [name, label]), ...currencyChoices];
export const stepsOf = (unit) => known[unit]?.steps;
export const wholeOf = (unit) => known[unit]?.whole;

// withUnit writes a value: 1.5 GiB, 20 µs, 3.2 h.
export function withUnit(value, unit, digits = 4) {
  if (value === null || value === undefined) return "–";
  if (!Number.isFinite(value)) return String(value).replace(/^Infinity/, "+Inf").replace("Infinity", "Inf");
  return (writerOf(unit) ?? number)(value, digits);
}

/**
 * inTable is like withUnit, but a number without a unit, or with a mere suffix, may be money: it keeps its whole part
 * and at least two decimals, and all of them if it has no more than four. A currency has its own decimals.
 * @param {import("./format.js").Digits} digits
 */
export function inTable(value, unit, digits = 4) {
  if (currencyOf(unit) && Number.isFinite(value)) return money(value, currencyOf(unit), digits.decimals);
  const size = Math.abs(value);
  if (unit?.startsWith("suffix:") && size >= 1) return inTable(value, "number", digits) + unit.replace("suffix:", " ");
  const isPlain = (writerOf(unit) ?? number) === number;
  if (!isPlain || !(size >= 1 && size <= Number.MAX_SAFE_INTEGER)) return withUnit(value, unit, digits);
  if (typeof digits !== "number") return withDecimals(value, digits.decimals);
  const isShort = size < 1e10 && Number(value.toPrecision(15)) === Number(value.toFixed(4));
  return grouped(Number(value.toFixed(isShort ? 4 : Math.max(2, digits - 1 - Math.floor(Math.log10(size))))));
}

const spans = [[day, "d"], [3600, "h"], [60, "min"], [1, "s"], [1e-3, "ms"], [1e-6, "µs"], [1e-9, "ns"]];

// isDate reports whether a value is a Unix time between the years 2001 and 2286. So many seconds are no duration, and
// fewer are no date, whatever the name says: many a metric that ends in _time_seconds is a duration.
export const isDate = (value, unit) => ["seconds", "timestamp"].includes(unit) && value >= 1e9 && value < 1e10;

function span(seconds, digits) {
  if (seconds === 0) return "0 s";
  if (isDate(seconds, "seconds")) return moment(seconds * 1000);
  const [size, name] = spans.find(([least]) => Math.abs(seconds) >= least * 0.999999) ?? spans.at(-1);
  return `${number(seconds / size, digits)} ${name}`;
}

const suffixes = [
  [/_(timestamp|timestamp_seconds|time_seconds)$/, "timestamp"], [/_seconds$/, "seconds"],
  [/_(milliseconds|millis|ms)$/, "milliseconds"], [/_bytes$/, "bytes"], [/_bytes_per_second$/, "bytespersecond"],
  [/_(percent|pct)$/, "percent"], [/_ratio$/, "ratio"], [/^ALERTS_FOR_STATE$/, "timestamp"],
];

const perSecond = (unit) => ({ number: "persecond", bytes: "bytespersecond" })[unit] ?? "number"; // s/s has no unit
const timesSeconds = (unit) => ({ bytespersecond: "bytes", ratio: "seconds" })[unit] ?? "number";
const difference = (unit) => (unit === "timestamp" ? "seconds" : unit);

// unitOfName returns the unit of a metric's values by Prometheus' naming conventions, which include
// level:metric:operations for recording rules.
export function unitOfName(name) {
  const [, metric, operations] = /^[^:]*:([^:]+):(.+)$/.exec(name) ?? [name, name, ""];
  if (/(^|_)ratio/.test(operations)) return "ratio";
  const base = metric.replace(/_(total|sum)$/, "");
  const [, unit] = suffixes.find(([pattern]) => pattern.test(base)) ?? [null, "number"];
  if (/(^|_)i?rate/.test(operations)) return perSecond(unit);
  return base === metric ? unit : difference(unit);
}

// The form's share in PromQL and in SQL. An edit that computes another number no longer matches.
const translatedShares = {
  promql: /^(?=.*\], "share\w*")aggregate\((?:"(?:[^"\\]|\\.)*"|[^"()])*\)$/,
  sql: /^SELECT (?:\$bucket AS start, )?(?:(?:\w+|"[^"]+"), )*(share\w*)\nFROM aggregate\('[^']+', agg := '\1'/,
};

// unitOf returns the unit of a query's values: the chosen one, or what the names say.
export function unitOf(query, analysis) {
  if (writerOf(query.unit) !== undefined) return query.unit;
  if (translatedShares[query.mode]?.test(query[query.mode])) return "ratio";
  if (query.mode !== "form") return unitOfExpression(analysis);
  if (query.agg.startsWith("share")) return "ratio";
  if (query.agg.includes("count")) return "number";
  if (query.agg === "duration") return "seconds";
  const unit = unitOfName(query.agg.startsWith("series_p") ? query.metric.replace(/_bucket$/, "") : query.metric);
  if (query.agg.endsWith("rate")) return perSecond(unit);
  if (query.agg === "integral") return timesSeconds(unit);
  return ["increase", "delta", "stddev"].includes(query.agg) ? difference(unit) : unit;
}

// unitOfExpression returns the unit of an expression's values, given its analysis. Without one they are numbers.
export function unitOfExpression(analysis) {
  const found = analysis?.unit ?? {};
  const unit = found.timestamp ? "timestamp" : commonUnit(found.metrics ?? []);
  if (found.perSecond) return perSecond(unit);
  return found.difference ? difference(unit) : unit;
}

function commonUnit(names) {
  const [unit = "number", ...others] = new Set(names.map(unitOfName));
  return others.length === 0 ? unit : "number";
}
