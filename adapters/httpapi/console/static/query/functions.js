// The functions of the form. Those named series_… take the series at each time, as PromQL does, and run as
// PromQL. The others are aggregations of /aggregate, which take all samples in a window. Links and saved charts hold
// these names, so a name never changes its meaning.

import { isCalendarPeriod } from "../promql/periodcall.js";

const aggregations = "AGGREGATIONS p50 p90 p95 p99".split(" "); // filled in by the server

// No label may be the name of an aggregation, which promises the result of /aggregate.
const labels = {
  series_each: "each series", series_each_rate: "rate of each series",
  series_avg: "average across series", series_sum: "current total across series", series_count: "number of series",
  series_rate: "PromQL rate", series_p50: "histogram p50", series_p95: "histogram p95", series_p99: "histogram p99",
};

// labelOf returns what the form and titles call a function.
export const labelOf = (agg) => labels[agg] ?? agg;

// functions are the choices of the form, as [value, label].
export const functions = [...aggregations, ...Object.keys(labels)].map((agg) => [agg, labelOf(agg)]);

// functionFor returns the function that a new query of a metric starts with: the rate for counters, which include the
// sums and buckets of histograms. type is that of its metadata, if it is known.
export function functionFor(metric, type = "") {
  const isPart = ["histogram", "summary"].includes(type) && /_(bucket|sum|count)$/.test(metric);
  return type === "counter" || isPart || metric.endsWith("_total") ? "series_each_rate" : "series_each";
}

// newFunction returns the fields of a query whose function is being chosen now. Stored queries without events=avg keep
// their values.
export const newFunction = (agg) => ({ agg, events: ["series_each", "series_avg"].includes(agg) ? "avg" : "" });

// groupedFunctions has the functions with a line for each series, and what they become in a query with groups.
export const groupedFunctions = new Map([["series_each", "series_avg"], ["series_each_rate", "series_rate"]]);

// keepsSeries reports whether the form's query has a line for each series, with all its labels.
export const keepsSeries = ({ agg, by }) => groupedFunctions.has(agg) || (agg.startsWith("series_p") && by === "");

// functionOf returns the function of the form, or "" for a query in another language.
export const functionOf = ({ mode, agg }) => (mode === "form" ? agg : "");

// isAcrossSeries reports whether a query is of the form and combines series at each time.
export const isAcrossSeries = (query) => functionOf(query).startsWith("series_");

// isAggregate reports whether a query runs on /aggregate.
export const isAggregate = (query) => query.mode === "form" && !isAcrossSeries(query);

// isTotal reports whether the form's function adds up what happens in a window.
export const isTotal = (query) =>
  ["sum", "count", "increase", "delta", "integral", "duration"].includes(functionOf(query));

// isRunning reports whether a query is a total from the start of each calendar period.
export const isRunning = (query) => isTotal(query) && isCalendarPeriod(query.period);

// isTimeWeighted reports whether the form's function counts each value for as long as it holds.
export const isTimeWeighted = (query) => ["time_avg", "integral", "duration"].includes(functionOf(query));

// isShare reports whether the form's function returns a fraction, from 0 to 1.
export const isShare = (query) => functionOf(query).startsWith("share");

// countsInWindow reports whether a query counts the series that have a sample in each window. Irregular samples do not
// show for how long a series lasts.
export function countsInWindow(query) {
  if (functionOf(query) !== "series_count") return false;
  const { interval, regular, single, events } = query.spacing;
  return events || (!regular && (interval > 0 || Boolean(single)));
}

// The functions whose groups are parts of a whole, besides totals. Averages, quantiles and distinct counts are not.
const additive = ["rate", "series_each", "series_each_rate", "series_sum", "series_rate", "series_count"];

// isAdditive reports whether the series of a query add up. It takes the word of an author of PromQL or SQL.
export const isAdditive = (query) => query.mode !== "form" || isTotal(query) || additive.includes(query.agg);

// takesSamples reports whether a query has only the samples in each window. Others also cover the time between them.
export const takesSamples = (query) => isAggregate(query) && query.agg !== "rate" && !isTimeWeighted(query);
