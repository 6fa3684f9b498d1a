// The addresses of the rule list and the rule editor, for links from other pages.

import { url } from "../base/api.js";
import { zoneName } from "../base/zone.js";
import { periods } from "../promql/periodcall.js";
import { calendarPeriodOf } from "../query/chartperiod.js";
import { address } from "../query/query.js";
import { isOpen, iso, range } from "../query/range.js";
import { rangeVariables } from "../query/windows.js";

// rulesAddress returns the address of the list of rules, filtered by a search string if there is one.
export const rulesAddress = (search = "") => url("#/alerts", [["view", "rules"], ["find", search]]);

// newRuleAddress returns the address of the editor for a new alerting rule with this expression.
export function newRuleAddress(promql = "") {
  return url("#/alerts", [["view", "rules"], ["new", "alert"], ["expr", promql]]);
}

// chartRuleAddress returns the address of the editor for a new alerting rule on one query of a chart.
export function chartRuleAddress(query) {
  const chart = address({ ...query, ...timeOf(query), refresh: "", compare: "" }).split("?")[1];
  return url("#/alerts", [["view", "rules"], ["new", "alert"], ["chart", chart]]);
}

// timeOf returns the time range of a query, as far as a rule depends on it.
function timeOf(query) {
  const period = calendarPeriodOf(query);
  if (period !== "" && !query.promql.match(rangeVariables)) {
    return { span: "", from: query.view === "" ? "" : periods[period].from, to: "", zone: zoneName() };
  }
  if (!query.promql.match(rangeVariables)) return { span: "", from: "", to: "" };
  const { from, to } = range(query);
  return isOpen(query) ? { from: iso(from), to: iso(to) } : { zone: period === "" ? query.zone : zoneName() };
}

// ruleAddress returns the address of a rule. file, group and name are as in /api/v1/rules. Rules of a group may share a
// name, often one for each severity: nth counts those before this one.
export function ruleAddress(file, group, name, nth = 0) {
  return url("#/alerts", [["view", "rules"], ["file", file], ["group", group], ["rule", name], ["nth", nth || ""]]);
}
