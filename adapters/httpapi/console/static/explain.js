// Says why a query of Explore failed or found nothing, and what to do about it.

import { now, request } from "./api.js";
import { el } from "./dom.js";
import { markError } from "./editor.js";
import { duration, milliseconds } from "./format.js";
import { missing } from "./missing.js";
import { address, expand, hasInput, iso, queries } from "./query.js";

// explain returns a paragraph for each query of a chart that needs one. It marks parse errors in the form's editors.
export async function explain(chart, { all, results }, { form, suggestions, signal }) {
  const parts = queries(chart).flatMap((query, part) => (hasInput(query) ? part : []));
  const texts = await Promise.all(all.map(async (query, i) => {
    const { failure, series } = results[i];
    const prefix = all.length > 1 && `Query ${parts[i] + 1}: `;
    const problem = (...content) => el("p", { class: "problem" }, prefix, ...content);
    const found = chart.view !== "" ? series :
      series.filter(({ points, undrawn }) => undrawn > 0 || points.some(([, value]) => value !== null));
    const isSuspect = found.length === 0 || (query.mode === "form" && query.by !== "" && found.length === 1);
    if (query.mode !== "sql" && (failure === undefined ? isSuspect : failure.status === 404)) {
      const reason = await missing(query, suggestions).catch(() => ""); // a guess at the cause may fail
      if (reason !== "") return problem(reason);
    }
    if (failure !== undefined) {
      return problem(...failed(chart, query, failure, form.querySelector(`[data-part="${parts[i]}"] .editor`)));
    }
    return found.length === 0 && query.mode === "form" && pointToNewest(chart, query, signal).catch(() => false);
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

// pointToNewest links to the time of a metric's newest sample.
async function pointToNewest(chart, query, signal) {
  const newest = await request(`/metrics/${encodeURIComponent(query.metric)}`, { signal });
  const at = Date.parse(newest.timestamp);
  const href = address({ ...chart, from: iso(at - milliseconds(chart.span)), to: iso(at + 1) });
  return el("p", { class: "note" }, `No samples${query.filters.length > 0 ? " with these tags" : ""} `,
    `${chart.view === "" ? "in this span" : "at this time"}. The newest is ${duration(now() - at)} old: `,
    el("a", { href }, "show that time"));
}
