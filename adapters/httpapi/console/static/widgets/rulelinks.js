// The addresses of the rule list and the rule editor, for links from other pages.

import { url } from "../base/api.js";
import { address } from "../query/query.js";

// rulesAddress returns the address of the list of rules, filtered by a search string if there is one.
export const rulesAddress = (search = "") => url("#/alerts", [["view", "rules"], ["find", search]]);

// newRuleAddress returns the address of the editor for a new alerting rule with this expression.
export function newRuleAddress(promql = "") {
  return url("#/alerts", [["view", "rules"], ["new", "alert"], ["expr", promql]]);
}

// chartRuleAddress returns the address of the editor for a new alerting rule on one query of a chart.
export function chartRuleAddress(query) {
  const chart = address({ ...query, span: "", from: "", to: "", refresh: "" }).split("?")[1];
  return url("#/alerts", [["view", "rules"], ["new", "alert"], ["chart", chart]]);
}

// ruleAddress returns the address of a rule. file, group and name are as in /api/v1/rules. Rules of a group may share a
// name, often one for each severity: nth counts those before this one.
export function ruleAddress(file, group, name, nth = 0) {
  return url("#/alerts", [["view", "rules"], ["file", file], ["group", group], ["rule", name], ["nth", nth || ""]]);
}
