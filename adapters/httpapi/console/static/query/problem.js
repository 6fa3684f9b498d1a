// @ts-check
// Says why the fields of the form make no query, before a request could ignore one of them.

import { comparesValue } from "../promql/filter.js";
import { functionOf, isAcrossSeries, isTimeWeighted, labelOf } from "./functions.js";
import { filterText, splitFilters } from "./request.js";

/**
 * problemOf returns "" if a query can run, and be watched by a rule.
 * @param {Query} query
 */
export const problemOf = (query) => filterProblem(query) || lackingField(query);

/**
 * filterProblem returns "" unless the function of a query cannot apply one of the conditions in Where.
 * @param {Query} query
 */
export function filterProblem(query) {
  if (isAcrossSeries(query) && comparesValue(query)) {
    return `“${labelOf(query.agg)}” takes whole series, so Where cannot compare their values. ` +
      "Choose a function of samples, such as count or avg.";
  }
  const [other] = functionOf(query) === "share" ? splitFilters(query).others : [];
  if (other === undefined) return "";
  return `Where selects the whole of a share, which it can do with =, != and one =~ for a tag. ${filterText(other)} ` +
    "can only be the Part.";
}

/** @param {Query} query */
function lackingField(query) {
  const agg = functionOf(query);
  if (isTimeWeighted(query) && query.hold === "") {
    return "What does it mean when a series is silent? If it is gone, set Hold to a limit above the sample interval, " +
      "such as 15m. If it is unchanged, set Hold to forever.";
  }
  if (agg === "share" && query.part === "") {
    return "The share of which samples? Set Part to a condition, such as status=~5.. or value>500.";
  }
  if (agg === "count_distinct" && query.of === "") return "Set Of to the tag whose values to count, such as customer.";
  if (agg.startsWith("share_of_") && query.by === "") return "Set By to the tag whose groups share the total.";
  return "";
}
