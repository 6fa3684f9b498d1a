// The list of all rule groups with their rules and the status of their evaluation, failing ones first.

import { now, request } from "../base/api.js";
import { counted, duration, moment, tags } from "../base/format.js";
import { el, every, keepFocus, update } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { newRuleAddress, ruleAddress, rulesAddress } from "../widgets/rulelinks.js";
import { fetchDelivery, noReceiverNotice } from "./alertdelivery.js";
import { countWatchedHosts, hostAlertsButton, hostAlertsFile, watchedHostsNotice } from "./alerthosts.js";
import { severityBadge, waitText } from "./alertlist.js";
import { apiFolder } from "./rulestore.js";
import { RuleUpdates, confirmUpdate } from "./ruleupdate.js";

const rowsAtFirst = 50; // of a group, and of all the groups that open by themselves
const late = 3; // intervals without an evaluation, after which a group is behind

export function ruleList(root, search, signal) {
  const find = el("input", { type: "search", class: "find", value: search, placeholder: "Find a rule, metric or label",
    "aria-label": "Find rules", oninput: onSearch });
  const note = el("p", { class: "note", role: "status" }, "…");
  const problem = el("p", { class: "problem", role: "status" });
  const notices = el("div", { class: "notices" });
  const list = el("div", { class: "view" });
  root.append(el("div", { class: "row wrap rule-tools" }, find, note, hostAlertsButton("quiet"),
    el("button", { type: "button", class: "needs-admin", onclick: () => location.assign(newRuleAddress()) },
      "New rule")),
  problem, notices, list);
  const updates = new RuleUpdates();
  const onUpdate = (file, address) => confirmUpdate(updates.of(file, address), load, signal);
  let groups = null;
  let cards = new Map(); // by group, so that what is open stays open

  function onSearch() {
    history.replaceState(null, "", rulesAddress(find.value));
    cards.clear();
    if (groups !== null) show();
  }
  function show() {
    const found = matching(groups, find.value);
    let rows = 0;
    cards = new Map(found.map((group) => {
      const card = cards.get(group.key) ?? new Card(rows < rowsAtFirst, onUpdate);
      card.show(group);
      rows += group.shown.length;
      return [group.key, card];
    }));
    update(note, summary(groups, find.value.trim() === "" ? null : rows));
    const roots = [...cards.values()].map((card) => card.root);
    const same = roots.length === list.children.length && roots.every((card, i) => card === list.children[i]);
    if (!same) keepFocus(list, () => list.replaceChildren(...roots));
  }
  async function load() {
    try {
      const [{ data, warnings = [] }, delivery] = await Promise.all([
        request("/api/v1/rules?exclude_alerts=true", { signal }),
        fetchDelivery({ signal, deadline: 3 }).catch(() => undefined), // the list is useful without it
      ]);
      const hasAlerts = data.groups.some((group) => group.rules.some((rule) => rule.type === "alerting"));
      const hosts = await countWatchedHosts(data.groups, signal);
      update(notices, hasAlerts && noReceiverNotice(delivery), watchedHostsNotice(hosts));
      await updates.refresh(data.groups, signal).catch(() => undefined); // or without these
      groups = data.groups
        .map((group) => prepare({ ...group, idle: group.file === hostAlertsFile && hosts === 0 }, updates))
        .sort((a, b) => a.state.rank - b.state.rank);
      update(problem, warnings.join("\n"));
      show();
    } catch (failure) {
      if (!signal.aborted) update(problem, reasonOf(failure), groups !== null && " This list is out of date.");
    }
  }
  every(5, signal, load);
}

// The first state that applies to a rule counts. This is also the order of the rules.
const ruleStates = [
  { applies: (rule) => rule.health === "err", kind: "bad", text: "failing" },
  { applies: (rule) => rule.state === "firing", kind: "bad", text: "firing" },
  { applies: (rule) => rule.state === "pending", kind: "poor", text: "pending" },
  { applies: (rule) => rule.health === "unknown", kind: "", text: "not evaluated yet" },
  { applies: (_, group) => group.idle, kind: "poor", text: "no hosts" },
  { applies: () => true, kind: "good", text: "ok" },
];

// prepare adds the states, the addresses of the rules and the text in which they are searched.
function prepare(group, updates) {
  const seen = new Map();
  const rules = group.rules.map((rule) => {
    const nth = seen.get(rule.name) ?? 0;
    seen.set(rule.name, nth + 1);
    const rank = ruleStates.findIndex(({ applies }) => applies(rule, group));
    const address = ruleAddress(group.file, group.name, rule.name, nth);
    const outdated = updates.of(group.file, address) !== undefined;
    const text = [group.file, group.name, rule.name, rule.query, rule.type, ruleStates[rank].text, rule.lastError,
      outdated ? "outdated" : "", tags(rule.labels), ...Object.values(rule.annotations ?? {})].join(" ").toLowerCase();
    return { ...rule, rank, text, address, outdated };
  });
  const key = JSON.stringify([group.file, group.name]);
  return { ...group, key, state: stateOf(group), rules: rules.sort((a, b) => a.rank - b.rank) };
}

const failingIn = (rules) => rules.filter((rule) => rule.health === "err").length;

function stateOf({ rules, lastEvaluation, interval, idle, waitingFor }) {
  if (waitingFor !== undefined) return { rank: 2, kind: "poor", text: "postponed" };
  const last = Date.parse(lastEvaluation);
  if (last < 0) return { rank: 2, kind: "poor", text: "not evaluated yet" };
  if (now() - last > Math.max(late * interval * 1000, 10_000)) {
    return { rank: 0, kind: "bad", text: `behind for ${duration(now() - last)}` };
  }
  if (failingIn(rules) > 0) return { rank: 1, kind: "bad", text: `${failingIn(rules)} failing` };
  return { rank: 3, kind: idle ? "poor" : "good", text: "evaluated" };
}

// matching returns the groups that have rules with all the words of a search, with these rules as shown.
function matching(groups, search) {
  const words = search.toLowerCase().split(/\s+/);
  const matches = (rule) => words.every((word) => rule.text.includes(word));
  return groups.map((group) => ({ ...group, shown: group.rules.filter(matches) })).filter((g) => g.shown.length > 0);
}

function summary(groups, found) {
  const rules = groups.flatMap((group) => group.rules);
  if (rules.length === 0) return "There are no rules yet.";
  const all = `${counted(rules.length, "rule")} in ${counted(groups.length, "group")}`;
  const failing = failingIn(rules) > 0 ? ` · ${failingIn(rules)} failing` : "";
  const count = rules.filter((rule) => rule.outdated).length;
  const outdated = count > 0 ? ` · ${count} outdated` : "";
  return `${found === null ? "" : `${found.toLocaleString("en")} of `}${all}${failing}${outdated}`;
}

// Card is a group. It has rows only while it is open.
class Card {
  constructor(open, onUpdate) {
    this.rowsMax = rowsAtFirst;
    this.head = el("summary");
    const onclick = ({ target }) => {
      if (target.name === "update") onUpdate(this.group.file, target.value);
    };
    this.body = el("div", { onclick });
    const ontoggle = () => this.show(this.group);
    this.root = el("details", { class: "rule-group", open, ontoggle }, this.head, this.body);
  }

  show(group) {
    this.group = group;
    const last = Date.parse(group.lastEvaluation);
    const timing = [counted(group.rules.length, "rule"), `every ${duration(group.interval * 1000)}`,
      last > 0 && `last at ${moment(last)}`, last > 0 && `took ${duration(group.evaluationTime * 1000)}`,
      group.waitingFor !== undefined && waitText(group.waitingFor)];
    update(this.head, el("b", {}, group.name),
      el("span", { class: "soft file" }, group.file, !group.file.startsWith(apiFolder) && " · on disk, read-only"),
      el("span", { class: "soft" }, timing.filter(Boolean).join(" · ")),
      el("span", { class: `state ${group.state.kind}` }, group.state.text));
    if (!this.root.open) return;
    const showAll = () => {
      this.rowsMax = Infinity;
      this.show(this.group);
      this.body.querySelectorAll("a")[rowsAtFirst]?.focus();
    };
    const more = group.shown.length - this.rowsMax;
    update(this.body, el("ul", {}, group.shown.slice(0, this.rowsMax).map(row)),
      more > 0 && el("button", { type: "button", class: "quiet", onclick: showAll }, `Show ${more} more`));
  }
}

function row(rule) {
  const { kind, text } = ruleStates[rule.rank];
  const { severity } = rule.labels;
  return el("li", {},
    el("div", {}, el("a", { href: rule.address }, rule.name),
      rule.type === "recording" ? el("span", { class: "soft" }, "recording") : severity ? severityBadge(severity) : ""),
    el("div", {}, el("code", {}, rule.query),
      rule.duration > 0 && el("span", { class: "soft" }, `for ${duration(rule.duration * 1000)}`)),
    el("span", { class: `state ${kind}` }, text),
    rule.outdated && el("div", { class: "alarm" }, "Outdated: this form of the rule can miss an alert.",
      el("button", { type: "button", class: "quiet needs-admin", name: "update", value: rule.address }, "Update")),
    rule.warning && el("p", { class: "problem" }, rule.warning),
    rule.lastError && el("p", { class: "problem" }, rule.lastError));
}
