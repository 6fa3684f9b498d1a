// Translates the form's query to PromQL and SQL, so that each editor starts from it. The functions return "" if there
// is no short equivalent.

import { milliseconds } from "./format.js";
import { parseFilter, spacingOf, windowOf, windows } from "./query.js";

const ofSeries = ["avg", "min", "max", "sum", "count"];
const overTime = { ...Object.fromEntries([...ofSeries, "last", "first", "stddev"].map((f) => [f, `${f}_over_time`])), rate: "rate", increase: "increase", delta: "delta" };

const joins = { avg: "avg", min: "min", max: "max", sum: "sum", count: "sum", rate: "sum", increase: "sum", delta: "sum" };

// promqlOf aggregates each series over the window, then all of a group. Where PromQL cannot do that, as for quantiles, each
// series stays alone.
export function promqlOf(query) {
  const { metric, agg, by, filters } = query;
  const matchers = filters.map(parseFilter).map((f) => `${label(f.key)}${f.comparison}${JSON.stringify(f.value)}`);
  const simple = /^[a-zA-Z_:][\w:]*$/.test(metric);
  if (!simple) matchers.unshift(`__name__=${JSON.stringify(metric)}`);
  const selector = `${simple ? metric : ""}${matchers.length > 0 ? `{${matchers.join(",")}}` : ""}[${agg === "rate" ? rateRange(query) : windowOf(query)}]`;
  const quantile = quantileOf(agg);
  const inner = quantile === null ? `${overTime[agg]}(${selector})` : `quantile_over_time(${quantile}, ${selector})`;
  const outer = joins[agg];
  if (outer === undefined) return inner;
  return by === "" ? `${outer}(${inner})` : `${outer} by (${by.split(",").map((tag) => label(tag.trim())).join(", ")}) (${inner})`;
}

// rateRange is the window, or longer so that a few samples are in it: PromQL needs two for a rate.
function rateRange(query) {
  const least = Math.max(milliseconds(windowOf(query)), 4 * spacingOf(query.metric));
  return windows.find((w) => milliseconds(w) >= least) ?? windowOf(query);
}

// label quotes a label's name where PromQL needs that.
const label = (name) => (/^[a-zA-Z_]\w*$/.test(name) ? name : JSON.stringify(name));

// quantileOf returns 0.95 for p95, and null for other functions.
function quantileOf(agg) {
  const match = /^p([\d.]+)$/.exec(agg);
  return match === null ? null : Number((Number(match[1]) / 100).toPrecision(6));
}

const inSQL = {
  ...Object.fromEntries(ofSeries.map((f) => [f, `${f}(value)`])),
  last: "arg_max(value, time)", first: "arg_min(value, time)", stddev: "stddev_pop(value)",
};

// sqlOf leaves $from, $to and $window to be filled in when the query runs.
export function sqlOf({ metric, agg, by, filters }) {
  const quantile = quantileOf(agg);
  const value = quantile === null ? inSQL[agg] : `quantile_disc(value, ${quantile})`;
  if (value === undefined) return "";
  const tags = by.split(",").map((tag) => tag.trim()).filter(Boolean).map(name);
  const conditions = ["time BETWEEN $from AND $to", ...filters.map(parseFilter).map(condition)];
  return `SELECT ${["time_bucket($window, time) AS start", ...tags, `${value} AS ${agg}`].join(", ")}
FROM ${name(metric)}
WHERE ${conditions.join("\n  AND ")}
GROUP BY ALL ORDER BY start`;
}

const reserved = /^(all|and|any|as|asc|both|case|cast|check|column|create|default|desc|distinct|do|else|end|except|false|fetch|for|from|grant|group|having|in|into|limit|not|null|offset|on|only|or|order|select|some|table|then|to|true|union|unique|user|using|when|where|window|with)$/i;

// name quotes a name where SQL needs that.
export function name(text) {
  return /^[a-z_]\w*$/i.test(text) && !reserved.test(text) ? text : `"${text.replaceAll('"', '""')}"`;
}

// condition compares as the form does, to which a tag that is not set is an empty one.
function condition({ key, comparison, value }) {
  const text = `'${value.replaceAll("'", "''")}'`;
  if (comparison === "=~") return `regexp_full_match(coalesce(${name(key)}, ''), ${text})`;
  if (value === "") return `${name(key)} IS ${comparison === "=" ? "" : "NOT "}NULL`;
  return `${name(key)} ${comparison === "=" ? "=" : "IS DISTINCT FROM"} ${text}`;
}
