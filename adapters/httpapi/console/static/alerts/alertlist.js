// The cluster's alerts: what the rules know (Prometheus' API), joined with what routing does (Alertmanager's API).

import { now, request } from "../base/api.js";
import { duration, moment } from "../base/format.js";
import { el } from "../widgets/dom.js";
import { fetchDelivery } from "./alertdelivery.js";

const deadline = 20; // seconds for which a request that hangs may leave old alerts on the page
const lateIntervals = 3; // without an evaluation, after which a rule group is behind
const lateMin = 10_000; // milliseconds

// Severities, most urgent first. An unknown or missing one ranks above info, since it may be urgent.
const severities = [
  { kind: "critical", names: ["critical", "crit", "fatal", "emergency", "disaster", "p0", "p1"] },
  { kind: "critical", names: ["page"] },
  { kind: "critical", names: ["error", "err", "high", "major", "p2"] },
  { kind: "warning", names: ["warning", "warn", "medium", "minor", "ticket", "p3"] },
  { kind: "other", names: [] },
  { kind: "info", names: ["info", "information", "informational", "notice", "low", "p4", "p5"] },
  { kind: "other", names: ["none", "debug"] },
];
const ranks = new Map(severities.flatMap(({ names }, rank) => names.map((name) => [name, rank])));
const unknownRank = severities.findIndex(({ names }) => names.length === 0);

// severityRank is lower for a more urgent severity.
export const severityRank = (severity) => ranks.get(severity.toLowerCase()) ?? unknownRank;

export function severityBadge(severity) {
  return el("span", { class: `severity ${severities[severityRank(severity)].kind}` }, severity || "no severity");
}

// countOf writes a number with its noun: 1 alert, 5,000 alerts.
export const countOf = (n, noun) => `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;

// isSuppressed reports whether a silence, another alert or a time interval holds back an alert's notifications.
export function isSuppressed(alert) {
  return alert.silencedBy.length + alert.inhibitedBy.length + alert.mutedBy.length > 0;
}

// tally counts alerts as the header does: firing ones are not suppressed. Rules may have the same alert.
export function tally(alerts) {
  const count = (test) => new Set(alerts.filter(test).map((alert) => alert.key)).size;
  return {
    firing: count((alert) => alert.state === "firing" && !isSuppressed(alert)),
    suppressed: count((alert) => alert.state === "firing" && isSuppressed(alert)),
    pending: count((alert) => alert.state === "pending"),
  };
}

// loadAlerts returns the pending and firing alerts, sorted by severity, and the problems for which that list may be
// incomplete. It throws if neither API responds. delivery is that of fetchDelivery, and groups are the rule groups;
// each is undefined if it could not be read. An alert has:
//   name, severity, annotations, state ("firing" or "pending"), activeAt (RFC 3339)
//   labels, value, rule     as its rule made them; a posted alert has neither value nor rule
//   routedLabels            with external labels and relabelling, which silences match; labels if it is not routed
//   fingerprint             only if it is routed
//   receivers, mutedBy      names; mutedBy has time intervals, if they mute all of its routes
//   silencedBy, inhibitedBy IDs of silences, and fingerprints
export async function loadAlerts(signal) {
  const problems = [];
  const [rules, routing] = await Promise.allSettled([
    request("/api/v1/rules", { signal, deadline }),
    fetchRouting(signal),
  ]);
  signal?.throwIfAborted();
  if (rules.reason && routing.reason) throw routing.reason;
  const restricted = rules.reason?.status === 403; // a token with a selector may read only Alertmanager's API
  const failure = restricted ? undefined : rules.reason ?? routing.reason;
  if (failure !== undefined) {
    const missing = rules.reason ? "Rules and pending alerts" : "Posted alerts, receivers and suppressions";
    problems.push(`${missing} are missing: ${failure.message}`);
  }
  const groups = rules.value?.data.groups ?? [];
  const { routes = [], delivery, warning } = routing.value ?? {};
  if (warning !== undefined) problems.push(`${warning[0].toUpperCase()}${warning.slice(1)}.`);
  // A node that does not respond hides no alerts once others evaluate its groups, which routing knows.
  if (warning !== undefined || routing.reason) problems.push(...rules.value?.warnings ?? []);
  problems.push(...groups.flatMap(groupProblems));
  const alerts = join(groups, routedAlerts(routes));
  // Without alertmanager.yml, the API names a receiver "default" that does not exist.
  if (delivery?.router === false) {
    for (const alert of alerts) alert.receivers = [];
  }
  const incomplete = warning !== undefined; // routing lacks the alerts of some rule groups
  return { alerts, problems, restricted, incomplete, delivery, groups: rules.value?.data.groups };
}

async function fetchRouting(signal) {
  const [{ text, headers }, delivery] = await Promise.all([
    request("/api/v2/alerts/groups", { signal, deadline, raw: true }),
    fetchDelivery({ signal, deadline }),
  ]);
  return { routes: JSON.parse(text), delivery, warning: /"(.*)"/.exec(headers.get("Warning") ?? "")?.[1] };
}

/**
 * waitText says what a postponed rule group waits for.
 * @param {{ selector?: string, deadline?: string, file?: string, group?: string }} wait
 * @returns {string}
 */
export function waitText(wait) {
  if (wait.deadline === undefined) return `waits for the group ${wait.group} in ${wait.file} to catch up`;
  const until = moment(Date.parse(wait.deadline));
  return `waits for the senders of ${wait.selector} to return after an outage, until ${until} at the latest`;
}

function groupProblems(group) {
  const problems = group.rules.filter((rule) => rule.health === "err")
    .map((rule) => `The rule ${rule.name} fails: ${rule.lastError}`);
  const last = Date.parse(group.lastEvaluation);
  if (group.waitingFor !== undefined) {
    problems.push(`The rule group ${group.name} ${waitText(group.waitingFor)}.`);
  } else if (last < 0) {
    problems.push(`The rule group ${group.name} has not been evaluated yet.`);
  } else if (now() - last > Math.max(lateIntervals * group.interval * 1000, lateMin)) {
    problems.push(`The rule group ${group.name} has not been evaluated for ${duration(now() - last)}.`);
  }
  return problems;
}

const keyOf = (labels) => JSON.stringify(Object.keys(labels).sort().map((name) => [name, labels[name]]));

// routedAlerts returns the alerts of notification groups by the labels that their rules gave them. An alert is in one
// group for each of its routes.
function routedAlerts(groups) {
  const routed = new Map();
  for (const alert of groups.flatMap((group) => group.alerts)) {
    const key = keyOf(alert.ruleLabels ?? alert.labels);
    if (!routed.has(key) || alert.status.mutedBy.length === 0) routed.set(key, alert);
  }
  return routed;
}

// join returns the alerts of the rules, and the routed alerts that no rule has.
function join(groups, routed) {
  const alerts = [];
  const unclaimed = new Map(routed);
  for (const { file, name: group, interval, rules } of groups) {
    for (const [index, { alerts: active = [], ...definition }] of rules.entries()) {
      if (active.length === 0) continue;
      const nth = rules.slice(0, index).filter(({ name }) => name === definition.name).length;
      const id = JSON.stringify([file, group, definition.name, nth]);
      const rule = { ...definition, file, group, nth, interval, id };
      for (const alert of active) {
        const key = keyOf(alert.labels);
        unclaimed.delete(key);
        alerts.push(withRouting({ ...alert, key, rule }, alert.state === "firing" ? routed.get(key) : undefined));
      }
    }
  }
  for (const [key, alert] of unclaimed) {
    const { labels, ruleLabels = labels, annotations, startsAt, generatorURL } = alert;
    const own = { key, labels: ruleLabels, annotations, state: "firing", activeAt: startsAt, generatorURL };
    alerts.push(withRouting(own, alert));
  }
  const urgency = (alert) => (alert.state === "pending" ? 2 : Number(isSuppressed(alert)));
  return alerts.sort((a, b) => severityRank(a.severity) - severityRank(b.severity) || urgency(a) - urgency(b) ||
    naturalOrder(a.key, b.key));
}

// naturalOrder sorts web-2 before web-10.
export const naturalOrder = new Intl.Collator("en", { numeric: true }).compare;

function withRouting(alert, routed) {
  const routedLabels = routed?.labels ?? alert.labels;
  const { silencedBy = [], inhibitedBy = [], mutedBy = [] } = routed?.status ?? {};
  return {
    ...alert, routedLabels, silencedBy, inhibitedBy, mutedBy,
    name: alert.labels.alertname ?? "(no alertname)",
    severity: routedLabels.severity ?? alert.labels.severity ?? "",
    fingerprint: routed?.fingerprint,
    receivers: [...new Set(routed?.receivers?.map(({ name }) => name))],
  };
}
