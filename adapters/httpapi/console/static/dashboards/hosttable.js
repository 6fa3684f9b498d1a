// @ts-check
// The table of hosts, the worst first. It takes the same few queries for any number of hosts.

import { now, request, url } from "../base/api.js";
import { count } from "../base/format.js";
import { anyOf, matcher } from "../promql/selector.js";
import { fetchHostNames } from "../query/hostnames.js";
import { levelOf, parseThresholds } from "../query/thresholds.js";
import { fillPromQL } from "../query/variables.js";
import { el, update } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { withLevel } from "../widgets/level.js";
import { hostUsage, nearlyFull } from "./builtin.js";

/**
 * @typedef {{ metric: Record<string, string>, value: [number, string] }} Sample
 * @typedef {{ signal: AbortSignal, deadline?: number, instances?: string[], time?: string }} Scope by default all, now
 * @typedef {{ instance: string, name?: string, state: string, usage: number[], mountpoint?: string,
 *   worst: number }} Host
 */

const thresholds = parseThresholds(nearlyFull);
const rowsAtFirst = 5;
const rowsAdded = 100;
/** @type {Record<string, string>} by state, the worst first */
const colours = { down: "bad", "no data": "poor", up: "good" };
const rank = (/** @type {Host} */ { state }) => Object.keys(colours).indexOf(state);
const collator = new Intl.Collator(undefined, { numeric: true });

/**
 * @param {string} promql
 * @param {Scope} scope
 * @returns {Promise<Sample[]>}
 */
async function query(promql, { signal, deadline = 20, instances = [], time }) {
  const filled = fillPromQL(promql.replaceAll("$__rate_interval", "5m"), new Map([["instance", instances]]));
  return (await request(url("/api/v1/query", [["query", filled], ["time", time]]), { signal, deadline })).data.result;
}

/**
 * fetchHostStates returns 1 for each host that is up, and 0 for each that is down. A target that is down has only up,
 * so its job tells what it is, unless the host alerts know better.
 * @param {Scope} scope
 */
export async function fetchHostStates(scope) {
  const { data: names } = await request("/api/v1/label/job/values?match[]=node_uname_info", scope);
  const jobs = matcher({ key: "job", comparison: "=~", value: anyOf(names) });
  const others = "last_over_time(instance:is_host[15m]) == 0";
  const down = `up{instance=~"$instance", ${jobs}} == 0 unless on (job, instance) ${others}`;
  return query(`min by (instance) ((${down}) or node_uname_info{instance=~"$instance"})`, scope);
}

/**
 * @param {Scope} scope
 * @returns {Promise<Host[]>}
 */
async function fetchHosts(scope) {
  // A host that pushes its metrics has no up of 0 when it fails.
  const lately = 'group by (instance) (present_over_time(node_uname_info{instance=~"$instance"}[1h]))';
  const [current, seen] = await Promise.all([fetchHostStates(scope), query(lately, scope)]);
  const states = new Map(seen.map(({ metric }) => [metric.instance, "no data"]));
  for (const { metric, value } of current) states.set(metric.instance, value[1] === "0" ? "down" : "up");
  if (states.size === 0) return [];
  const to = scope.time === undefined ? now() : Date.parse(scope.time);
  const names = await fetchHostNames({ from: to, to });
  const [cpu, memory, disk] = await Promise.all([hostUsage.cpu, hostUsage.memory, hostUsage.disk].map(async (promql) =>
    new Map((await query(promql, scope)).map((sample) => [sample.metric.instance, sample]))));
  return [...states].map(([instance, state]) => {
    const up = state === "up";
    const usage = [cpu, memory, disk].map((column) => (up ? Number(column.get(instance)?.value[1]) : NaN));
    const mountpoint = up ? disk.get(instance)?.metric.mountpoint : undefined;
    const name = names.get(instance);
    return { instance, name, state, usage, mountpoint, worst: Math.max(0, ...usage.filter(Number.isFinite)) };
  }).sort((a, b) => rank(a) - rank(b) || b.worst - a.worst || collator.compare(a.instance, b.instance));
}

/**
 * @param {Host} host
 * @param {string[][]} parameters of its dashboard
 */
function row({ instance, name, state, usage: [cpu, memory, disk], mountpoint }, parameters) {
  const href = url("#/dashboards", [["name", "Hosts"], ["builtin", "1"], ["var-instance", instance], ...parameters]);
  const percent = (/** @type {number} */ share, round = Math.round) => withLevel(
    Number.isFinite(share) ? `${round(Number((100 * share).toFixed(6)))} %` : "–", levelOf(share, thresholds));
  return el("tr", {},
    el("th", { scope: "row" }, el("a", { href }, name ?? instance), name && el("span", { class: "soft" }, instance)),
    el("td", {}, el("span", { class: `state ${colours[state]}` }, state)),
    el("td", {}, percent(cpu)), el("td", {}, percent(memory)),
    el("td", { title: mountpoint }, el("span", { class: "soft" }, mountpoint), percent(disk, Math.ceil))); // as df does
}

export class HostTable {
  root = el("section", { class: "hosts", "aria-label": "Hosts" });
  #rowsMax = rowsAtFirst;
  /** @type {Host[]} */
  #hosts = [];
  /** @type {string[][]} */
  #parameters = [];

  /**
   * load shows the hosts, nothing if there are none, or its failure.
   * @param {Scope} scope
   * @param {string[][]} parameters the time range for the links
   */
  async load(scope, parameters = []) {
    try {
      this.#hosts = await fetchHosts(scope);
      this.#parameters = parameters;
      this.#show();
    } catch (failure) {
      const reason = reasonOf(/** @type {Error} */ (failure));
      if (!scope.signal.aborted) update(this.root, el("p", { class: "problem" }, "The hosts are unknown. ", reason));
    }
  }

  #show() {
    const hosts = this.#hosts;
    const onclick = () => {
      this.#rowsMax += rowsAdded;
      this.#show();
    };
    const titles = ["Host", "State", "CPU", "Memory", "Fullest disk"];
    const up = hosts.filter(({ state }) => state === "up").length;
    update(this.root, hosts.length > 0 && [
      el("h2", {}, "Hosts ", el("span", { class: "soft" }, `${count(up)} of ${count(hosts.length)} up, worst first`)),
      el("table", {}, el("thead", {}, el("tr", {}, titles.map((title) => el("th", { scope: "col" }, title)))),
        el("tbody", {}, hosts.slice(0, this.#rowsMax).map((host) => row(host, this.#parameters)))),
      hosts.length > this.#rowsMax && el("button", { type: "button", class: "quiet", onclick }, "Show more hosts"),
    ]);
  }
}
