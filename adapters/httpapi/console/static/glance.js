// @ts-check
// The charts of the Overview page: a few metrics, for which nobody has to build a dashboard.

import { request } from "./base/api.js";
import { preferredZone, useZone } from "./base/zone.js";
import { hasDates, isRecent, wholeRange, withQuantiles, youngRange } from "./query/fit.js";
import { functionFor, newFunction } from "./query/functions.js";
import { el } from "./widgets/dom.js";
import { reasonOf } from "./widgets/failure.js";
import { isForbidden, poll } from "./widgets/status.js";
import { loadPanels, Panel } from "./dashboards/panel.js";

const span = "1d";
const chartsMax = 3;
const seriesMax = 100; // of a metric, so that an open page adds little load
const omitted = [
  /^(__|ALERTS|up$|scrape_|instance:is_host$)|_(created|info)$/, // bookkeeping
  /_(bucket|sum|seconds_count|bytes_count)$/, // parts of histograms
  /^(alertmanager|go|node|probe|process|prometheus|promhttp|raftmetrics)_/, // of the nodes and the built-in dashboards
];

/** @param {AbortSignal} signal */
async function chooseMetrics(signal) {
  /** @type {{metrics: {metric_name: string, series: number}[]}} */
  const { metrics } = await request("/series/top?limit=1000", { signal, deadline: 10 });
  return metrics.filter(({ series }) => series <= seriesMax).map((metric) => metric.metric_name)
    .filter((name) => !omitted.some((pattern) => pattern.test(name))).slice(0, chartsMax);
}

/** @param {string} metric */
function panelOf(metric) {
  const questions = new URLSearchParams({ metric, ...newFunction(functionFor(metric)), span }).toString();
  const panel = new Panel({ title: "", questions });
  panel.select(new Map(), null);
  panel.showRange(true);
  return panel;
}

/**
 * fit gives a panel the whole range of its metric if that is young, or has no recent samples. It also gives dates their
 * zone, and a histogram its quantile.
 * @param {Panel} panel
 * @param {AbortSignal} signal
 */
async function fit(panel, signal) {
  const metrics = [panel.template.metric];
  const recent = await isRecent(metrics, span, signal);
  const ends = await (recent ? youngRange(metrics, span, signal) : wholeRange(metrics, signal));
  const { from, to } = ends ?? panel.template;
  const chart = /** @type {Query} */ ({ ...panel.template, from, to });
  const quantile = await withQuantiles(chart);
  if (!panel.root.matches(".outdated") && !quantile && from === panel.query.from && to === panel.query.to) return;
  const zone = await hasDates(chart, signal) ? "UTC" : null;
  Object.assign(panel, { zone, template: { ...panel.template, agg: (quantile ?? panel.template).agg } });
  panel.select(new Map(), null, ends);
}

/**
 * needsLoading is false for a range in the past that is already drawn, which may be years long.
 * @param {Panel} panel
 */
const needsLoading = ({ query, root }) => query.to === "" || root.matches(".outdated, .empty");

/**
 * glance returns the charts, and keeps them up to date until signal ends.
 * @param {AbortSignal} signal
 */
export function glance(signal) {
  const root = el("div", { class: "chart-grid glance" });
  /** @type {Panel[]} */
  let panels = [];
  const show = (/** @type {string[]} */ names) => {
    panels.forEach((panel) => panel.close());
    panels = names.map(panelOf);
    root.replaceChildren(...panels.map((panel) => panel.root));
  };
  signal.addEventListener("abort", () => show([]));
  poll(15, signal, async () => {
    const names = await chooseMetrics(signal);
    if (panels.length === 0 || names.join() !== panels.map((panel) => panel.template.metric).join()) show(names);
    await Promise.allSettled(panels.map((panel) => fit(panel, signal))); // a panel reports its own failures
    signal.throwIfAborted(); // another page has its own zone
    useZone(panels.every(({ zone }) => zone === "UTC") ? "UTC" : preferredZone());
    panels.forEach((panel) => panel.showRange(true));
    await loadPanels(panels.filter(needsLoading), signal);
  }, (/** @type {{failure: Error | undefined}} */ part) => {
    if (part.failure === undefined) return;
    show([]);
    if (!isForbidden(part)) root.append(el("p", { class: "problem" }, "No charts. ", reasonOf(part.failure)));
  });
  return root;
}
