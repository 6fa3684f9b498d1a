// Says why a query of Explore failed or found nothing, and what to do about it.

import { isUnusedMetric, now, readsSomeSeries, request, url } from "../base/api.js";
import { duration } from "../base/format.js";
import { metricsIn, overAllData, wholeRange } from "../query/fit.js";
import { isAcrossSeries } from "../query/functions.js";
import { address, hasInput, queries, range } from "../query/query.js";
import { filterParameters } from "../query/request.js";
import { expand } from "../query/sources/promql.js";
import { el } from "../widgets/dom.js";
import { markError } from "../widgets/editor.js";
import { reasonOf } from "../widgets/failure.js";
import { missing } from "../widgets/missing.js";
import { isOutage } from "../widgets/status.js";
import { offerQuotient } from "./quotientlink.js";

// explain returns a paragraph for each query of a chart that needs one. It marks parse errors in the form's editors.
export async function explain(chart, { all, results }, { form, suggestions, signal }) {
  const parts = queries(chart).flatMap((query, part) => (hasInput(query) ? part : []));
  const texts = await Promise.all(all.map(async (query, i) => {
    const { failure, series } = results[i];
    const prefix = all.length > 1 && `Query ${parts[i] + 1}: `;
    const problem = (...content) => el("p", { class: "problem" }, prefix, ...content);
    const noData = (reason) => el("p", { class: "note" }, prefix, "No data. ", reason);
    const found = chart.view !== "" ? series :
      series.filter(({ points, undrawn }) => undrawn > 0 || points.some(([, value]) => value !== null));
    const isSuspect = found.length === 0 || (query.mode === "form" && query.by !== "" && found.length === 1) ||
      (isAcrossSeries(query) && query.filters.length > 0); // with a mistyped tag, != selects all series
    if (failure !== undefined && isOutage(failure)) return problem("Not loaded. ", reasonOf(failure));
    if (query.mode === "sql" && isUnusedMetric(failure)) return noData(`(${failure.message})`);
    const offer = failure !== undefined && offerQuotient(chart, parts[i], query, failure);
    if (offer) return problem(...offer);
    if (query.mode === "sql") return failure !== undefined && problem(failure.message); // a table may be no metric
    if (failure === undefined ? isSuspect : failure.status === 404) {
      const reason = await missing(query, suggestions).catch(() => ""); // a guess at the cause may fail
      if (reason !== "") return readsSomeSeries() && found.length === 0 ? noData(reason) : problem(reason);
    }
    if (failure !== undefined) {
      return problem(...failed(chart, query, failure, form.querySelector(`[data-part="${parts[i]}"] .editor`)));
    }
    return found.length === 0 && pointToSamples(chart, query, signal).catch(() => false);
  }));
  return texts.filter(Boolean);
}

function failed(chart, query, { message }, editor) {
  if (chart.view === "" && /invalid expression type .* for range query/.test(message)) {
    const link = el("a", { href: address({ ...chart, view: "table" }) }, "Show it as a table");
    return ["A chart needs an instant vector or a scalar, such as rate(…[5m]). ", link, "."];
  }
  const isUnchanged = editor?.querySelector("textarea").value === query.promql.replace(/\r\n?/g, "\n");
  return [isUnchanged ? markError(editor, message, (promql) => expand({ ...query, promql })) : message];
}

// pointToSamples links to the whole range of a query's metrics. PromQL may filter samples away, so it gets the link
// only if they are all outside the chart's range.
async function pointToSamples(chart, query, signal) {
  const ends = await wholeRange(await metricsIn(query, signal), signal);
  if (ends === null) return false;
  const [shown, stored] = [chart, ends].map(range);
  const isForm = query.mode === "form";
  if (!isForm && stored.from <= shown.to && stored.to >= shown.from) return false;
  const hasFilters = isForm && query.filters.length > 0;
  const newest = hasFilters ? await newestTime(query, signal) : stored.to;
  if (Number.isNaN(newest)) return el("p", { class: "note" }, "No samples have these tags.");
  const href = address(overAllData(chart));
  return el("p", { class: "note" }, `No samples${hasFilters ? " with these tags" : ""} `,
    `${chart.view === "" ? "in this span" : "at this time"}. `,
    `The newest is ${duration(Math.max(0, now() - newest))} old: `, el("a", { href }, "show the whole range"));
}

// newestTime returns that of the samples that the form's filters select, or NaN.
async function newestTime(query, signal) {
  const path = url(`/metrics/${encodeURIComponent(query.metric)}`, filterParameters(query));
  return Date.parse((await request(path, { signal, also: 404 }))?.timestamp);
}
