// The state of health, alerts and targets. One poll serves the header and the pages.

import { health, lacksAlerts, readsSomeSeries, request, url } from "../base/api.js";
import { every } from "./dom.js";

const interval = 5; // seconds
const deadline = 10; // seconds, after which a figure counts as unknown
const costFactor = 10; // a request that took long is repeated less often, so that polling adds little load
const forbiddenPause = 60_000; // milliseconds

// status has a part for each source: {} before the first response, then { value } or { failure }.
export const status = { health: {}, alerts: {}, targets: {} };

const changes = new EventTarget();
let polling = new AbortController();

// watch calls listener now and after each response, until signal ends.
export function watch(signal, listener) {
  changes.addEventListener("change", listener, { signal });
  listener();
}

// refresh requests all parts now, and from then on periodically. Its promise resolves once the health is known.
export function refresh() {
  polling.abort();
  polling = new AbortController();
  const { signal } = polling;
  return new Promise((resolve) => {
    for (const [name, load] of Object.entries({ health, alerts, targets })) {
      poll(interval, signal, () => load({ signal, deadline }), (part) => {
        status[name] = part;
        changes.dispatchEvent(new Event("change"));
        if (name === "health") resolve(undefined);
      });
    }
  });
}

// poll passes the outcome of load to show, as { value } or { failure }, every so many seconds until signal ends.
export function poll(seconds, signal, load, show) {
  let due = 0;
  return every(seconds, signal, async () => {
    const began = performance.now();
    if (began < due) return;
    const part = await load().then((value) => ({ value }), (failure) => ({ failure }));
    const cost = costFactor * (performance.now() - began);
    if (part.failure === undefined) due = began + Math.min(cost, 4 * seconds * 1000);
    else if (isForbidden(part)) due = began + forbiddenPause;
    if (!signal.aborted) show(part);
  });
}

const outageCodes = ["unreachable", "timeout", "starting", "stopping", "no_leader", "no_replica", "node_unreachable"];

// isOutage reports whether a failure is not about its request. A proxy without a node responds with its own page.
export const isOutage = (failure) =>
  outageCodes.includes(failure.code) || (failure.code === "no_json" && failure.status >= 500);

// isDown reports whether the node does not serve requests, or has lost the nodes that they need.
export function isDown() {
  const { value, failure } = status.health;
  if (failure !== undefined) return isOutage(failure);
  const codes = value?.problems?.map(({ code }) => code) ?? [];
  const hasLostNodes = codes.includes("nodes_silent") || readsSomeSeries(); // such a token is not told the cause
  return value?.status === "starting" || (codes.includes("shards_unavailable") && hasLostNodes);
}

let suspectedAt = -Infinity;

// suspectOutage polls early. It lets that poll reach its deadline before it starts another.
export function suspectOutage() {
  if (isDown() || performance.now() - suspectedAt < (deadline + interval) * 1000) return;
  suspectedAt = performance.now();
  refresh();
}

// onRecovery calls listener at the end of each outage, until signal ends.
export function onRecovery(signal, listener) {
  let wasDown = false;
  watch(signal, () => {
    if (wasDown && !isDown()) listener();
    wasDown = isDown();
  });
}

export const isForbidden = ({ failure }) => failure?.code === "missing_scope";

const total = (rows, field) => rows.reduce((sum, row) => sum + row[field], 0);

// alerts and targets return rows, their totals, and in gap why those may be too low.
async function alerts(options) {
  const { alerts: rows, missing_groups: missing } = await request("/summary/alerts", options);
  const gap = missing > 0 ? `The alerts of ${missing} of the rule groups are missing or out of date.` : "";
  return { rows, gap, active: total(rows, "active"), suppressed: total(rows, "suppressed") };
}

async function targets(options) {
  const { jobs: rows, missing_nodes: missing } = await request("/summary/targets", options).catch((failure) => {
    if (!isForbidden({ failure }) || lacksAlerts()) throw failure;
    return ownTargets(options);
  });
  const gap = missing.length > 0 ? `Targets may be missing: ${missing.join(", ")} did not respond.` : "";
  return { rows, gap, down: total(rows, "down"), up: total(rows, "up"), targets: total(rows, "targets") };
}

// ownTargets counts the targets by the series "up" that a token with a selector may read.
async function ownTargets(options) {
  const { data } = await request(url("/api/v1/query", [["query", 'count_values by (job) ("up", up)']]), options);
  const jobs = [...Map.groupBy(data.result, ({ metric }) => metric.job ?? "")].map(([job, series]) => {
    const [down, up] = ["0", "1"].map((state) => Number(series.find((s) => s.metric.up === state)?.value[1] ?? 0));
    return { job, down, up, targets: down + up, fromSeries: true };
  });
  return { jobs, missing_nodes: [] };
}

// isTrial reports whether some node logs its notifications instead of sending them.
export const isTrial = () => status.health.value?.problems?.some(({ code }) => code === "trial_mode") ?? false;

// stateOf returns the colour and the word for a health report. The node calls itself degraded even without a quorum.
export function stateOf({ status: state, problems = [] }) {
  if (problems.some(({ code }) => code === "shards_unavailable")) return { kind: "bad", text: "unavailable" };
  return { kind: state === "healthy" ? "good" : "poor", text: state };
}
