// What the functions of PromQL do, in a line each, for those who type them.

import { significant, tokenize } from "./lexer.js";

const range = "v[5m]";
export const functions = {
  // Over series of one time.
  sum: ["by (label) (v)", "adds up the series of each group"],
  avg: ["by (label) (v)", "mean of each group"],
  min: ["by (label) (v)", "least of each group"],
  max: ["by (label) (v)", "greatest of each group"],
  count: ["by (label) (v)", "how many series each group has"],
  count_values: ["\"label\", v", "how many series have each value"],
  group: ["by (label) (v)", "1 for each group: which labels there are"],
  stddev: ["by (label) (v)", "standard deviation in each group"],
  stdvar: ["by (label) (v)", "variance in each group"],
  topk: ["k, v", "the k greatest series at each time"],
  bottomk: ["k, v", "the k least series at each time"],
  quantile: ["0.95, v", "the value below which 95 % of the series are"],
  // Of counters.
  rate: [range, "per-second rate of a counter, adjusted for resets"],
  irate: [range, "per-second rate between the last two samples"],
  increase: [range, "by how much a counter grew"],
  resets: [range, "how often a counter was reset"],
  // Of gauges.
  delta: [range, "last minus first value, for gauges"],
  idelta: [range, "difference of the last two samples"],
  deriv: [range, "per-second slope of a line through the samples"],
  predict_linear: ["v[1h], 3600", "value so many seconds ahead, if it goes on like that"],
  changes: [range, "how often the value changed"],
  // Of each series over time.
  avg_over_time: [range, "mean of the samples"],
  min_over_time: [range, "least sample"],
  max_over_time: [range, "greatest sample"],
  sum_over_time: [range, "sum of the samples"],
  count_over_time: [range, "how many samples there are"],
  quantile_over_time: ["0.95, v[5m]", "the value below which 95 % of the samples are"],
  stddev_over_time: [range, "standard deviation of the samples"],
  stdvar_over_time: [range, "variance of the samples"],
  first_over_time: [range, "oldest sample"],
  last_over_time: [range, "newest sample"],
  present_over_time: [range, "1 where there is any sample"],
  absent_over_time: [range, "1 where there is no sample"],
  // Of the samples of several series.
  aggregate: ['v[5m], "p95", "group_by=label"', "any aggregation of the form; Prometheus does not have it"],
  // Of histograms.
  histogram_quantile: ["0.95, sum by (le) (rate(v_bucket[5m]))", "quantile of what a histogram has counted"],
  histogram_avg: ["v", "mean of native histograms"],
  histogram_count: ["v", "number of observations of native histograms"],
  histogram_sum: ["v", "sum of observations of native histograms"],
  histogram_fraction: ["0, 0.2, v", "part of the observations between two values"],
  histogram_stddev: ["v", "standard deviation of native histograms"],
  histogram_stdvar: ["v", "variance of native histograms"],
  // Of single values.
  abs: ["v", "without the sign"],
  ceil: ["v", "up to a whole number"],
  floor: ["v", "down to a whole number"],
  round: ["v, 10", "to the nearest multiple, of 1 without the second"],
  clamp: ["v, 0, 100", "no less and no more than these"],
  clamp_min: ["v, 0", "no less than that"],
  clamp_max: ["v, 100", "no more than that"],
  sgn: ["v", "-1, 0 or 1, as the sign is"],
  sqrt: ["v", "square root"],
  exp: ["v", "e to this power"],
  ln: ["v", "natural logarithm"],
  log2: ["v", "logarithm to the base 2"],
  log10: ["v", "logarithm to the base 10"],
  deg: ["v", "degrees of radians"],
  rad: ["v", "radians of degrees"],
  pi: ["", "3.14159…"],
  ...Object.fromEntries("sin cos tan asin acos atan sinh cosh tanh asinh acosh atanh".split(" ")
    .map((name) => [name, ["v", "trigonometric function, in radians"]])),
  // Of what is missing, of labels and of order.
  absent: ["v", "1 if there is no such series: for alerts"],
  label_replace: ["v, \"to\", \"$1\", \"from\", \"(.*)\"", "writes a label from a part of another"],
  label_join: ["v, \"to\", \"-\", \"a\", \"b\"", "joins labels into one"],
  sort: ["v", "the least first, in tables"],
  sort_desc: ["v", "the greatest first, in tables"],
  scalar: ["v", "the value of the only series, as a number"],
  vector: ["1", "a number as a series without labels"],
  // Of time.
  time: ["", "the time of the evaluation, in seconds since 1970"],
  timestamp: ["v", "when each sample was, in seconds since 1970"],
  minute: ["v", "minute of the hour, in UTC"],
  hour: ["v", "hour of the day, in UTC"],
  day_of_week: ["v", "0 for Sunday to 6, in UTC"],
  day_of_month: ["v", "1 to 31, in UTC"],
  day_of_year: ["v", "1 to 366, in UTC"],
  days_in_month: ["v", "28 to 31"],
  month: ["v", "1 to 12, in UTC"],
  year: ["v", "the year, in UTC"],
};

// helpFor explains the function whose name ends text, or in whose parentheses text ends; "" without one.
export function helpFor(text) {
  const tokens = significant(tokenize(text));
  const word = tokens.at(-1)?.text;
  const name = Object.hasOwn(functions, word) ? word : enclosingFunction(tokens);
  if (!Object.hasOwn(functions, name)) return "";
  const [usage, meaning] = functions[name];
  return `${name}${usage.startsWith("by ") ? ` ${usage}` : `(${usage})`}: ${meaning}`;
}

// enclosingFunction returns the name of the innermost function whose parentheses are still open.
function enclosingFunction(tokens) {
  const open = [];
  let pending = ""; // the function that the next parenthesis belongs to, also after by (…)
  for (const { kind, text, scope } of tokens) {
    if (kind === "function") pending = text;
    if (text === ")") open.pop();
    if (text !== "(") continue;
    open.push(pending);
    if (scope !== "grouping") pending = "";
  }
  return open.findLast(Boolean) ?? "";
}
