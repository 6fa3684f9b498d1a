// @ts-check
// The metrics of the Overview page: their names, each of which leads to its chart.

import { request, url } from "../base/api.js";
import { count } from "../base/format.js";
import { fetchMetadata } from "../query/metadata.js";
import { el, update } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { isForbidden, poll } from "../widgets/status.js";
import { chartAddress } from "./cardinality.js";

const shownMax = 18; // the page Metrics has the others
const listedMax = 5000;
const deadline = 10; // seconds
const internal = /^__.*__$/;

// These come after the user's own metrics.
const secondary = [
  /^(ALERTS|up$|scrape_|instance:is_host$)|_(created|info)$/, // bookkeeping
  /_(sum|seconds_count|bytes_count)$/, // parts of histograms
  /^(alertmanager|go|node|probe|process|prometheus|promhttp|raftmetrics)_/, // of the nodes and the built-in dashboards
];

/** @param {string} name */
const rankOf = (name) => Number(secondary.some((pattern) => pattern.test(name)));

/** @param {AbortSignal} signal */
async function fetchNames(signal) {
  /** @type {{ metrics: string[], truncated: boolean }} */
  const { metrics, truncated } =
    await request(url("/series", [["list", "metrics"], ["limit", listedMax]]), { signal, deadline });
  const names = metrics.filter((name) => !internal.test(name)).sort((a, b) => rankOf(a) - rankOf(b));
  return { shown: names.slice(0, shownMax), more: names.length - shownMax, truncated };
}

/**
 * cachedMetadata fetches the types and help texts again only for other names, or after a failure. Without them, a
 * chart starts with the function that the metric's name suggests.
 * @param {AbortSignal} signal
 */
function cachedMetadata(signal) {
  let described = "";
  /** @type {Promise<(name: string) => { type?: string, help?: string }>} */
  let metadata;
  return (/** @type {string[]} */ names) => {
    if (JSON.stringify(names) === described) return metadata;
    described = JSON.stringify(names);
    metadata = fetchMetadata(signal, undefined).catch(() => {
      described = "";
      return () => ({});
    });
    return metadata;
  };
}

/**
 * metricLinks returns the list, and keeps it up to date until signal ends.
 * @param {AbortSignal} signal
 */
export function metricLinks(signal) {
  const root = el("div");
  const describeAll = cachedMetadata(signal);
  const load = async () => {
    const { shown, more, truncated } = await fetchNames(signal);
    const describe = await describeAll(shown);
    const links = shown.map((name) =>
      el("a", { href: chartAddress(name, describe(name).type), title: describe(name).help }, name));
    const others = `and ${count(more, !truncated)} more`;
    return el("nav", { class: "shortcuts", "aria-label": "Metrics" },
      el("h2", {}, el("a", { href: "#/metrics" }, "Metrics")), links,
      more > 0 && el("a", { class: "more", href: "#/metrics" }, others));
  };
  poll(15, signal, load, (/** @type {{ value?: Element, failure: Error | undefined }} */ part) => {
    if (part.failure === undefined || isForbidden(part)) update(root, part.value);
    else update(root, el("p", { class: "problem" }, "The metrics are unknown. ", reasonOf(part.failure)));
  });
  return root;
}
