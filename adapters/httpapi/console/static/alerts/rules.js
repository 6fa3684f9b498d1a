// The Rules view of the Alerts page: the list of rules, the editor, or a rule that cannot be edited here.

import { request, url } from "../base/api.js";
import { duration } from "../base/format.js";
import { read } from "../query/query.js";
import { el } from "../widgets/dom.js";
import { newRuleAddress, rulesAddress } from "../widgets/rulelinks.js";
import { Suggestions } from "../widgets/suggest.js";
import { watchedOf } from "./chartrule.js";
import { Preview } from "./preview.js";
import { ruleEditor } from "./ruleeditor.js";
import { ruleList } from "./rulelist.js";
import { apiFolder, fetchStored } from "./rulestore.js";

// rules shows what an address of rulelinks.js names.
export async function rules(root, parameters, signal) {
  const view = el("div", { class: "view rules" });
  root.append(view);
  try {
    if (parameters.has("new")) await newRule(view, parameters, signal);
    else if (parameters.has("rule")) await openRule(view, Object.fromEntries(parameters), signal);
    else ruleList(view, parameters.get("find") ?? "", signal);
  } catch (failure) {
    if (!signal.aborted) view.append(el("p", { class: "problem", role: "alert" }, failure.message));
  }
}

async function newRule(view, parameters, signal) {
  const chart = parameters.has("chart") ? await watchedOf(read(parameters.get("chart"))) : undefined;
  await ruleEditor(view, { chart, expr: chart?.expr ?? parameters.get("expr") ?? "" }, signal);
}

async function openRule(view, { file = "", group = "", rule: name, nth = 0 }, signal) {
  const place = { file: file.slice(apiFolder.length), group };
  const filter = [["file[]", file], ["rule_group[]", group], ["rule_name[]", name], ["exclude_alerts", "true"]];
  const [stored, { data }] = await Promise.all([
    file.startsWith(apiFolder) ? fetchStored(place, name, Number(nth), signal) : undefined,
    request(url("/api/v1/rules", filter), { signal }),
  ]);
  const status = data.groups[0]?.rules[Number(nth)];
  if (status?.lastError) view.append(el("p", { class: "problem" }, `Its last evaluation failed: ${status.lastError}`));
  if (status?.warning) view.append(el("p", { class: "problem" }, status.warning));
  if (stored !== undefined) await ruleEditor(view, { stored }, signal);
  else if (status !== undefined) ruleOnDisk(view, data.groups[0], status, signal);
  else {
    view.append(el("p", { class: "note" }, `The group ${group} of ${file} has no rule ${name}. `,
      el("a", { href: rulesAddress() }, "Show all rules")));
  }
}

// ruleOnDisk shows a rule of rule_files, and its group, as /api/v1/rules has them.
function ruleOnDisk(view, group, rule, signal) {
  const pendingFor = Math.round((rule.duration ?? 0) * 1000);
  const keepFiringFor = Math.round((rule.keepFiringFor ?? 0) * 1000);
  const facts = [["Expression", el("code", {}, rule.query)], ["Pending for", pendingFor > 0 && duration(pendingFor)],
    ["Keep firing for", keepFiringFor > 0 && duration(keepFiringFor)], ...Object.entries(rule.labels),
    ...Object.entries(rule.annotations ?? {})].filter(([, value]) => value);
  const preview = new Preview({ suggestions: new Suggestions() }, signal);
  const alerting = rule.type === "alerting";
  view.append(el("div", { class: "rule-editor" },
    el("section", { class: "rule-form" }, el("h2", {}, rule.name),
      el("p", { class: "alarm" }, `This rule is read-only here. Edit the group ${group.name} in `,
        el("code", {}, group.file), " on each node that has the file. The nodes reload it when it changes."),
      el("dl", {}, facts.flatMap(([name, value]) => [el("dt", { class: "soft" }, name), el("dd", {}, value)])),
      alerting && el("a", { href: newRuleAddress(rule.query) }, "Write a new rule with this expression")),
    preview.root));
  const { query: expr, labels, annotations } = rule;
  preview.show({ alerting, expr, labels, annotations, pendingFor, keepFiringFor },
    { ...group, interval: Math.round(group.interval * 1000), queryOffset: 0 });
}
