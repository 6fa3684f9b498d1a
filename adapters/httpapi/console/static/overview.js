// The Overview page: problems and firing alerts, dashboards and metrics, and then what is quiet.

import { request, url } from "./base/api.js";
import { number } from "./base/format.js";
import { el, every, facts, update } from "./widgets/dom.js";
import { reasonOf } from "./widgets/failure.js";
import { arrange } from "./widgets/inplace.js";
import { newRuleAddress } from "./widgets/rulelinks.js";
import { isForbidden, isTrial, poll, stateOf, status, watch } from "./widgets/status.js";
import { clusterFacts, problemList } from "./cluster/cluster.js";
import { firstSample, hasMetrics, waysIn } from "./cluster/start.js";
import { metricLinks } from "./metrics/metriclinks.js";
import { availableBuiltIn } from "./dashboards/dashboards.js";
import { HostTable } from "./dashboards/hosttable.js";
import { dashboardAddress, savedDashboards } from "./dashboards/saved.js";
import { fetchDelivery, noReceiverNotice } from "./alerts/alertdelivery.js";
import {
  countWatchedHosts, hostAlertsButton, hostAlertsFile, watchedHostsNotice, watchesNoHost,
} from "./alerts/alerthosts.js";
import { naturalOrder, severityBadge, severityRank } from "./alerts/alertlist.js";
import { matchersOf, writeMatchers } from "./alerts/matchers.js";

const rowsMax = 8; // of a list; its page has the others
const count = (n) => n.toLocaleString("en");

export async function overview(main, query, signal) {
  const replaced = new AbortController();
  showSections(main, AbortSignal.any([signal, replaced.signal]));
  try {
    if (await hasMetrics(signal) || signal.aborted) return;
    replaced.abort();
    main.replaceChildren();
    firstSample(main, signal, () => showSections(main, signal));
  } catch (failure) {
    if (signal.aborted || !isForbidden({ failure })) return; // each section shows its own failure
    replaced.abort();
    main.replaceChildren(waysIn("This token may write, but not read. Enter another with the key button above."));
  }
}

// showSections puts what needs attention first, then the user's data, and last what is quiet.
function showSections(main, signal) {
  const [alerts, targets, health, nodes, ingest, dashboards] = Array.from({ length: 6 }, () => el("div"));
  const [urgent, quiet] = Array.from({ length: 2 }, () => el("div", { class: "overview" }));
  const cards = {
    health: section("Cluster", "#/cluster", health, nodes),
    alerts: section("Alerts", "#/alerts", alerts),
    targets: section("Targets", "#/targets", targets),
    ingest: section("Ingest", "#/metrics", ingest),
  };
  const summary = el("a", { class: "cluster-line", href: "#/cluster" });
  const hosts = new HostTable();
  main.append(el("div", { class: "row apart" }, el("h1", {}, "Overview"), summary),
    urgent, dashboards, hosts.root, metricLinks(signal), quiet);
  every(15, signal, () => hosts.load({ signal }));
  let setup = {};
  let cluster = {};
  const show = () => {
    fill(alerts, status.alerts, (value) => alertsView(value, setup));
    fill(targets, status.targets, targetsView);
    fill(health, status.health, healthView);
    fill(nodes, cluster, (state) => facts(clusterFacts(state)));
    const first = Object.keys(needsAttention).filter((name) => isUrgent(status[name], needsAttention[name]));
    const last = ["alerts", "targets", "ingest"].filter((name) => !first.includes(name));
    arrange(urgent, first.map((name) => cards[name]));
    arrange(quiet, last.map((name) => cards[name]));
    update(summary, !first.includes("health") && clusterLine(status.health.value, cluster.value));
  };
  watch(signal, show);
  poll(15, signal, () => loadSetup({ signal, deadline: 10 }), (part) => {
    setup = part;
    show();
  });
  poll(5, signal, () => request("/cluster", { signal, deadline: 10 }), (part) => {
    cluster = part;
    show();
  });
  fill(ingest, {});
  poll(15, signal, () => request("/summary/ingest?freshness=5s", { signal, deadline: 35 }),
    (part) => fill(ingest, part, ingestView));
  let saved; // read once, since a listing has all panels
  const loadDashboards = async () => {
    saved ??= await savedDashboards(signal).catch((failure) => (isForbidden({ failure }) ? [] : undefined));
    return [...await availableBuiltIn(signal), ...saved ?? []];
  };
  poll(15, signal, loadDashboards, (part) => fill(dashboards, part, dashboardsView));
}

// Targets that are down are also a problem of the cluster, but have their own card.
const needsAttention = {
  health: ({ status: state, problems = [] }) =>
    state !== "healthy" && (problems.length === 0 || problems.some(({ code }) => code !== "targets_down")),
  alerts: ({ active, gap }) => active > 0 || gap !== "",
  targets: ({ down, gap }) => down > 0 || gap !== "",
};

function isUrgent(part, test) {
  return part.value === undefined ? part.failure !== undefined && !isForbidden(part) : test(part.value);
}

// clusterLine stands for the card of a cluster that has no problem of its own.
function clusterLine(report, state) {
  if (report === undefined) return null;
  const [nodes, shards, disk] = state === undefined ? [] : clusterFacts(state).map(([, figure]) => figure);
  return [el("span", { class: "state good" }, "Healthy"),
    nodes && el("span", { class: "soft" }, `${nodes} nodes · ${shards} shards · ${disk} free`)];
}

function section(title, address, ...children) {
  return el("section", { "aria-label": title }, el("h2", {}, el("a", { href: address }, title)), ...children);
}

// fill shows a part's value with view, or why there is none.
function fill(root, part, view) {
  if (isForbidden(part)) update(root, note("This needs a token that may read all series."));
  else if (part.failure) update(root, el("p", { class: "problem" }, "Unknown. ", reasonOf(part.failure)));
  else if (part.value === undefined) update(root, note("Loading…"));
  else update(root, ...[view(part.value)].flat());
}

const note = (...content) => el("p", { class: "note" }, ...content);
const warning = (gap) => gap !== "" && el("p", { class: "problem" }, gap);

function headline(kind, text, detail) {
  return el("p", { class: "headline" }, el("strong", { class: `state ${kind}` }, text),
    detail && el("span", { class: "note" }, detail));
}

// list shows the first of rows with item, and links to address for the others.
function list(rows, item, address) {
  const more = rows.length - rowsMax;
  return rows.length > 0 && el("ul", {}, rows.slice(0, rowsMax).map(item),
    more > 0 && el("li", {}, el("a", { href: address }, `and ${count(more)} more`)));
}

function line(lead, link, example, figure) {
  return el("li", {}, lead, el("div", {}, link, example && el("p", { class: "soft", title: example }, example)),
    el("span", {}, figure));
}

const exampleOf = ({ summary, active }) => summary && (active > 1 ? `For example: ${summary}` : summary);

function alertsView({ rows, active, suppressed, gap }, setup) {
  const order = (a, b) => severityRank(a.severity) - severityRank(b.severity) || naturalOrder(a.name, b.name);
  const listOf = (field) => list(rows.filter((row) => row[field] > 0).sort(order), (row) => {
    const find = writeMatchers(matchersOf({ alertname: row.name }));
    const link = el("a", { href: url("#/alerts", [["find", find]]) }, row.name || "(no alertname)");
    return line(severityBadge(row.severity), link, field === "active" && exampleOf(row), count(row[field]));
  }, "#/alerts");
  const bySeverity = [...Map.groupBy(rows.filter((row) => row.active > 0).sort(order), (row) => row.severity)]
    .map(([name, same]) => `${count(same.reduce((sum, row) => sum + row.active, 0))} ${name || "without severity"}`);
  const failing = status.health.value?.problems?.some(({ code }) => /^rules_|^monitoring_/.test(code));
  const doubt = gap || (failing ? "Some rules are not being evaluated. See the cluster's problems." : "");
  let head = quietHeadline(setup);
  if (active > 0) head = headline("bad", `${count(active)} firing`, bySeverity.join(" · "));
  else if (doubt) head = headline("poor", "None is known to fire");
  else if (suppressed > 0) head = headline("", "Only suppressed alerts are firing");
  return [
    head, warning(doubt), listOf("active"),
    suppressed > 0 && el("h3", {}, `${count(suppressed)} silenced, inhibited or muted`), listOf("suppressed"),
    setup.value?.hasRules === false &&
      el("p", { class: "row wrap needs-admin" }, hostAlertsButton(),
        el("span", { class: "soft" }, "They need node_exporter."), el("a", { href: newRuleAddress() }, "Write your own rule")),
    watchedHostsNotice(setup.value?.hosts),
    noReceiverNotice(setup.value?.delivery),
  ];
}

// loadSetup returns the delivery of alerts and, if the token may know that, whether there are alerting rules and how
// many hosts they watch.
async function loadSetup(options) {
  const firstGroup = async (file) => {
    const parameters = [["type", "alert"], ["exclude_alerts", true], ["group_limit", 1], ["file[]", file]];
    return (await request(url("/api/v1/rules", parameters), { ...options, also: 403 })).data?.groups;
  };
  const [delivery, any, ofHosts] = await Promise.all([fetchDelivery(options), firstGroup(), firstGroup(hostAlertsFile)]);
  return { delivery, hasRules: any && any.length > 0, hosts: await countWatchedHosts(ofHosts, options.signal) };
}

// quietHeadline is green only if an alert could fire, and would reach somebody.
function quietHeadline({ value, failure }) {
  if (failure) return headline("poor", "Nothing is firing", `Rules and receivers are unknown. ${failure.message}`);
  if (value === undefined) return note("Loading…");
  if (value.hasRules === false) return headline("poor", "No alerting rules", "nothing is being watched");
  if (!value.delivery.notifies || isTrial()) return headline("poor", "Quiet, but nobody would be notified");
  return headline(watchesNoHost(value.hosts) ? "poor" : "good", "Nothing is firing");
}

function targetsView({ rows, down, up, targets, gap }) {
  const waiting = targets - up - down;
  const detail = waiting > 0 && `${count(waiting)} not scraped yet`;
  let head = headline(waiting > 0 || gap ? "poor" : "good", `${count(up)} of ${count(targets)} up`, detail);
  if (down > 0) head = headline("bad", `${count(down)} of ${count(targets)} down`, detail);
  else if (targets === 0) head = gap ? headline("poor", "No target is known") : headline("", "Nothing is scraped");
  const jobs = rows.toSorted((a, b) => b.down - a.down || naturalOrder(a.job, b.job));
  return [head, warning(gap), list(jobs, jobLine, "#/targets")];
}

function jobLine({ job, down, up, targets, error, fromSeries }) {
  const address = fromSeries
    ? url("#/explore", [["mode", "promql"], ["promql", `up{job=${JSON.stringify(job)}}`]])
    : url("#/targets", [["job", job], ["health", down > 0 ? "down" : ""]]);
  const kind = down > 0 ? "bad" : up === targets ? "good" : "poor";
  const figure = down > 0 ? `${count(down)} of ${count(targets)} down` : `${count(up)} of ${count(targets)} up`;
  return line(el("span", { class: `state ${kind}` }), el("a", { href: address }, job || "(no job)"), error, figure);
}

function healthView(report) {
  const { node_id: node, problems = [] } = report;
  const { kind, text } = stateOf(report);
  const title = text[0].toUpperCase() + text.slice(1);
  const others = problems.filter(({ code }) => !["targets_down", "nodes_silent"].includes(code)); // shown above
  return [headline(kind, title, `as ${node} sees it`), ...problemList(others)];
}

function ingestView({ samples_per_second: rate, series, metrics, truncated }) {
  const more = truncated ? "+" : "";
  return facts([
    ["Samples a second", number(rate, 3) + more],
    ["Active series", count(series) + more],
    ["Metrics", count(metrics) + more],
  ]);
}

function dashboardsView(all) {
  const link = ({ name, address = dashboardAddress(name) }) => el("a", { href: address }, name);
  const more = all.length - rowsMax;
  return all.length > 0 && el("nav", { class: "shortcuts", "aria-label": "Dashboards" },
    el("h2", {}, el("a", { href: "#/dashboards" }, "Dashboards")), all.slice(0, rowsMax).map(link),
    more > 0 && el("a", { class: "more", href: "#/dashboards" }, `and ${count(more)} more`));
}
