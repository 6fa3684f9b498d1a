// The page of an empty store: the three ways to get data in. It proceeds automatically when a sample arrives.

import { lacksScope, nodeURL, quote, readsSomeSeries, request } from "../base/api.js";
import { el, snippet, update } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { poll, status, watch } from "../widgets/status.js";
import { problemList } from "./cluster.js";

export async function hasMetrics(signal) {
  return (await request("/series?list=metrics&limit=1", { signal, deadline: 10 })).metrics.length > 0;
}

// firstSample shows the ways to get data in, and calls arrived instead once there is a metric.
export function firstSample(main, signal, arrived) {
  const done = new AbortController();
  const waiting = AbortSignal.any([signal, done.signal]);
  const state = () => el("span", { class: "state poor waiting" }, "Waiting for a sample…");
  const progress = el("p", { role: "status" }, state());
  const problems = el("div");
  const introduction = `${readsSomeSeries() ? "This token" : "This cluster"} has no samples yet. ` +
    "The page continues by itself when the first one arrives.";
  const page = readsSomeSeries() && lacksScope("write")
    ? el("section", { class: "start" }, el("h1", {}, "No data"), el("p", {}, introduction), progress)
    : waysIn(introduction, progress, problems);
  main.append(page);
  // An invalid prometheus.yml may be why nothing arrives.
  watch(waiting, () => update(problems, problemList(status.health.value?.problems)));
  poll(1, waiting, () => hasMetrics(waiting), ({ value, failure }) => {
    update(progress, failure ? el("span", { class: "problem" }, reasonOf(failure)) : state());
    if (!value) return;
    done.abort();
    page.remove();
    arrived();
  });
}

export function waysIn(introduction, ...notices) {
  return el("section", { class: "start" }, el("h1", {}, "Get data in"), el("p", {}, introduction), ...notices,
    fromShell(), byScraping(), byAgent());
}

const way = (title, text, ...snippets) => el("section", {}, el("h2", {}, title), el("p", { class: "note" }, text),
  snippets.map(snippet));

function fromShell() {
  const sample = '{"metric_name": "cpu_usage", "value": 75.5, "tags": {"host": "web-1"}}';
  return way("Write a sample from a shell",
    "With curl, or with the command line, which also has demo data. Set AUTH_TOKEN if this node has its own token.",
    `curl -H "Authorization: Bearer \${AUTH_TOKEN:-local-dev-token-123}" \\
  ${quote(`${nodeURL}/metrics`)} \\
  -d ${quote(sample)}`,
    `raftmetrics demo --server ${quote(nodeURL)}`);
}

function byScraping() {
  return way("Scrape exporters",
    "Save this as prometheus.yml, or take your own, and restart each node with PROMETHEUS_CONFIG=prometheus.yml. " +
      "This one scrapes node_exporter, whose metrics bring a dashboard. Replace HOSTNAME with its machine's name.",
    `global: {scrape_interval: 15s}
scrape_configs:
  - job_name: node
    static_configs: [{targets: ["HOSTNAME:9100"]}]`);
}

function byAgent() {
  return way("Send from Prometheus or an agent",
    "Add this to the configuration of Prometheus, with a token that may write. " +
      `OpenTelemetry's exporter otlp_http and InfluxDB clients such as Telegraf take the endpoint ${nodeURL}.`,
    `remote_write:
  - url: ${JSON.stringify(`${nodeURL}/api/v1/write`)}
    authorization: {credentials: local-dev-token-123}`);
}
