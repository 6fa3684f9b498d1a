// @ts-check
// A selector of PromQL is literal, so the node is asked separately whether a filter of the form is meant as a pattern.

import { request, url } from "../base/api.js";
import { filtersOf } from "../promql/filter.js";
import { iso, range } from "./range.js";
import { filterParameters } from "./request.js";

// Other values need no request. The node decides about these.
const mayBeWildcard = /[*,|[\\^]|\.[.+]|\?\?|[x0]x/i;
// Ordinary patterns, such as web-.* and a|b, need none either.
const mayBeMistakenPattern = /[^.]\*|,|^\^|[x0]x/i;

/**
 * rejectWildcards throws the node's error for a filter such as status=5xx, if the tag has values such as 500.
 * @param {Query} query
 * @param {AbortSignal} signal
 */
export async function rejectWildcards(query, signal) {
  const doubted = filtersOf(query).filter(({ comparison, value, ofValue }) =>
    !ofValue && (comparison.endsWith("~") ? mayBeMistakenPattern : mayBeWildcard).test(value));
  if (doubted.length === 0) return;
  const selection = [["metric", query.metric], ["list", "metrics"], ["from", iso(range(query).from)]];
  const filters = filterParameters(query);
  // The listing has no parameter for !~. A pattern is mistaken whether it selects or excludes.
  const excluding = doubted.filter(({ comparison }) => comparison === "!~").map(({ key, value }) => {
    const others = filters.filter(([name]) => name !== `match.${key}`);
    return [...others, [`match.${key}`, value]];
  });
  await Promise.all([filters, ...excluding].map((parameters) =>
    request(url("/series", [...selection, ...parameters]), { signal })));
}
