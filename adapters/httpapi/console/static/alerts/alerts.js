// The Alerts page, and its view of the active alerts, with a card for each rule.

import { nodeURL, quote, readsSomeSeries, url } from "../base/api.js";
import { tags } from "../base/format.js";
import { el, options, snippet } from "../widgets/dom.js";
import { arrange, patch } from "../widgets/inplace.js";
import { newRuleAddress } from "../widgets/rulelinks.js";
import { AlertCard } from "./alertcard.js";
import { noReceiverNotice } from "./alertdelivery.js";
import { AlertFeed } from "./alertfeed.js";
import { alertHistory } from "./alerthistory.js";
import { hostAlertsButton, watchedHostsNotice, watchesNoHost } from "./alerthosts.js";
import { countOf, isSuppressed, naturalOrder, severityRank, tally } from "./alertlist.js";
import { anchored, compile, parseFilter } from "./matchers.js";
import { FailingDeliveries } from "./notifications.js";
import { rules } from "./rules.js";
import { silences } from "./silences.js";

const allOpenMax = 2; // cards. Of more, only the first is open, so that the others are in sight.
const cardsAtFirst = 100;

const views = [
  ["", "Active", activeAlerts], ["history", "History", alertHistory], ["silences", "Silences", silences],
  ["rules", "Rules", rules],
];

const states = [
  ["", "All states", () => true],
  ["unsuppressed", "Not suppressed", (alert) => alert.state === "firing" && !isSuppressed(alert)],
  ["suppressed", "Suppressed", isSuppressed],
  ["pending", "Pending", (alert) => alert.state === "pending"],
];

export function alerts(main, query, signal, onAddress) {
  const tabs = el("div", { class: "tabs", role: "navigation", "aria-label": "Views" });
  const head = el("div", { class: "row wrap alerts-head" }, el("h1", {}, "Alerts"), tabs);
  let leave = new AbortController();
  const show = (text) => {
    const parameters = new URLSearchParams(text);
    const [current, , open] = views.find(([key]) => key === parameters.get("view")) ?? views[0];
    const usable = views.filter(([key]) => !readsSomeSeries() || ["", "history"].includes(key));
    patch(tabs, usable.map(([key, label]) =>
      el("a", { href: url("#/alerts", [["view", key]]), "aria-current": key === current && "page" }, label)));
    leave.abort();
    leave = new AbortController();
    const root = el("div", { class: "view" });
    arrange(main, [head, root]);
    open(root, parameters, AbortSignal.any([signal, leave.signal]));
  };
  onAddress(show); // the tabs stay, and so keep the focus
  show(query);
}

function activeAlerts(root, parameters, signal) {
  const feed = new AlertFeed(signal);
  const receiver = parameters.get("receiver") ?? ""; // Alertmanager's links have this parameter, and filter
  const find = el("input", {
    type: "search", value: parameters.get("find") ?? parameters.get("filter"), "aria-label": "Filter the alerts",
    placeholder: 'Filter: disk, severity=critical, instance=~"web.*"',
  });
  const state = el("select", { "aria-label": "State" }, options(states, parameters.get("state")));
  const note = el("p", { class: "note" }, "Loading…");
  const oninput = () => {
    const address = url("#/alerts", [["find", find.value], ["state", state.value], ["receiver", receiver]]);
    history.replaceState(null, "", address);
    show();
  };
  const controls = el("div", { class: "row alert-filter", hidden: true, oninput }, find, state);
  const problems = el("div", { class: "notices", role: "status" });
  const list = el("div", { class: "alerts" });
  const end = el("div", {});
  root.append(el("div", { class: "row apart" }, controls, note), problems, list, end);

  const cards = new Map(); // by rule. A card outlives a filter that hides it, and so stays open or closed.
  const failing = new FailingDeliveries(signal, () => show());
  let cardsMax = cardsAtFirst;
  const showMore = () => {
    cardsMax += cardsAtFirst;
    show();
  };
  const show = () => {
    const caveat = feed.alerts?.some((alert) => alert.silencedBy.length > 0) && feed.silenceCaveat();
    patch(problems, feed.problemList(), deliveryNotice(feed), watchedHostsNotice(feed.watchedHosts), caveat,
      receiver !== "" &&
      el("p", {}, `Only alerts for the receiver ${receiver} are shown. `, el("a", { href: "#/alerts" }, "Show all")));
    patch(note, summary(feed));
    if (feed.alerts === null) return;
    if (feed.hasNotifications) failing.load(feed.alerts);
    controls.hidden = feed.alerts.length === 0 && find.value + state.value === "";
    const { found, failure } = select(feed.alerts, find.value, state.value, receiver);
    const groups = [...Map.groupBy(found, cardKey)].sort(([, a], [, b]) => worstFirst(a, b));
    const active = new Set(feed.alerts.map(cardKey));
    for (const [key, card] of cards) {
      if (active.has(key)) continue;
      card.close();
      cards.delete(key);
    }
    arrange(list, groups.slice(0, cardsMax).map(([key, group], i) => {
      const open = i === 0 || groups.length <= allOpenMax;
      if (!cards.has(key)) cards.set(key, new AlertCard(feed, signal, { open, failing }));
      return cards.get(key).show(group);
    }));
    const more = groups.length - cardsMax;
    patch(end, failure ? el("p", { class: "problem" }, failure.message) : found.length === 0 && placeholder(feed),
      more > 0 && el("button", { type: "button", class: "quiet", onclick: showMore },
        `Show more rules (${more.toLocaleString("en")} left)`));
  };
  feed.subscribe(show);
  signal.addEventListener("abort", () => cards.forEach((card) => card.close()));
}

const cardKey = (alert) => alert.rule?.id ?? `posted ${alert.name}`;

// worstFirst orders two rules by their sorted alerts. Silences do not count: a silenced card stays in place.
function worstFirst(a, b) {
  const fires = (alerts) => alerts.some((alert) => alert.state === "firing");
  return fires(b) - fires(a) || severityRank(a[0].severity) - severityRank(b[0].severity) ||
    a.every(isSuppressed) - b.every(isSuppressed) ||
    naturalOrder(a[0].name, b[0].name) || naturalOrder(cardKey(a[0]), cardKey(b[0]));
}

// select returns the alerts that pass the filters, or the failure of an invalid regular expression.
function select(all, text, state, receiver) {
  const { matchers, words } = parseFilter(text);
  const [, , hasState] = states.find(([key]) => key === state);
  const hasWords = (alert) => {
    const searched = [tags(alert.labels), tags(alert.routedLabels), ...alert.receivers,
      ...Object.values(alert.annotations)].join(" ").toLowerCase();
    return words.every((word) => searched.includes(word.toLowerCase()));
  };
  try {
    const test = compile(matchers);
    const pattern = anchored(receiver);
    return {
      found: all.filter((alert) => hasState(alert) && (test(alert.routedLabels) || test(alert.labels)) &&
        (receiver === "" || alert.receivers.some((name) => pattern.test(name))) &&
        (words.length === 0 || hasWords(alert))),
    };
  } catch (failure) {
    return { found: [], failure };
  }
}

function summary({ alerts, groups }) {
  if (alerts === null) return "";
  const { firing, suppressed, pending } = tally(alerts);
  const ruleCount = groups?.flatMap((group) => group.rules).filter((rule) => rule.type === "alerting").length;
  return [
    firing > 0 && `${countOf(firing, "alert")} firing`,
    suppressed > 0 && `${suppressed.toLocaleString("en")} suppressed`,
    pending > 0 && `${pending.toLocaleString("en")} pending`,
    ruleCount > 0 && countOf(ruleCount, "alerting rule"),
  ].filter(Boolean).join(" · ");
}

function deliveryNotice({ delivery, restricted }) {
  if (restricted) {
    return el("p", { class: "note" }, "This token is restricted to some series. It sees their firing alerts, " +
      "but no rules, pending alerts or details of silences.");
  }
  return noReceiverNotice(delivery);
}

// placeholder stands for an empty list. It gives the all-clear only if nothing can be missing.
function placeholder(feed) {
  if (feed.alerts.length > 0) return el("p", { class: "note" }, "No alerts match.");
  if (feed.problems.length > 0) return el("p", { class: "state poor" }, "Alerts may be missing: see above.");
  if (feed.groups?.every((group) => group.rules.every((rule) => rule.type !== "alerting"))) return firstRule();
  if (feed.notifiesNobody) {
    return el("p", { class: "state poor" }, "No alerts are firing, but nobody would be notified.");
  }
  if (watchesNoHost(feed.watchedHosts)) return el("p", { class: "state poor" }, "No alerts are firing.");
  if (feed.restricted) return el("p", { class: "state good" }, "No alerts of these series are firing.");
  return el("p", { class: "state good" }, "No alerts are firing or pending.");
}

function firstRule() {
  const file = "{groups: [{name: first, interval: 10s, rules: [{alert: High, expr: cpu_usage > 90}]}]}";
  const command = `curl -X PUT -H "Authorization: Bearer \${AUTH_TOKEN:-local-dev-token-123}" \\
  ${quote(`${nodeURL}/rules/first`)} \\
  --data-binary ${quote(file)}`;
  return el("section", { class: "first-rule" },
    el("p", { class: "state poor" }, "No alerting rules exist, so nothing is being watched."),
    el("h2", {}, "Watch your hosts"),
    el("p", {}, "Get an alert when a host with node_exporter is down, is short of CPU or memory, or has a disk that " +
      "is full or filling. You can edit the rules afterwards."),
    el("p", {}, hostAlertsButton()),
    el("h2", {}, "Write your own alert"),
    el("p", {}, el("a", { href: newRuleAddress() }, "Create a rule in the editor"),
      ", or paste this into a shell. It fires while a value of cpu_usage is above 90."),
    snippet(command),
    el("p", { class: "note" }, "If you have a prometheus.yml with rules, start the nodes with it as ",
      el("code", {}, "PROMETHEUS_CONFIG"), "."));
}
