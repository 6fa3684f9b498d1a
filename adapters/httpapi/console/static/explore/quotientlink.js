// @ts-check
// The link from a rejected share of a counter to the quotient of its increases.

import { address, queries, together } from "../query/query.js";
import { quotientOfIncreases, translatedView } from "../query/translate.js";
import { el } from "../widgets/dom.js";

/**
 * offerQuotient returns the failure's message with a link in place of its PromQL, or null for other failures and for
 * queries that are not the form's.
 * @param {Query} chart
 * @param {number} part the index of the query in the chart
 * @param {Query} query as it has run
 * @param {{ code?: string, message: string }} failure
 */
export function offerQuotient(chart, part, query, { code, message }) {
  const isOfForm = query.mode === "form" || translatedView(query) !== undefined;
  if (code !== "share_of_counter" || !isOfForm) return null;
  const quotient = { mode: "promql", promql: quotientOfIncreases(query), sql: "", unit: query.unit || "ratio" };
  const after = queries(chart).map((one, i) => (i === part ? { ...one, ...quotient } : one));
  const [advice] = message.split(": ");
  return [`${advice}. `, el("a", { href: address(together(after)) }, "Show the share of the increase")];
}
