// @ts-check
// The markers of a dashboard: the samples of its selector, which one query reads for all charts.

import { request, url } from "../base/api.js";
import { count, duration, number, tags } from "../base/format.js";
import { isTruncation } from "../query/omitted.js";
import { iso, range } from "../query/range.js";
import { fillPromQL } from "../query/variables.js";
import { el, update } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { isForbidden } from "../widgets/status.js";
import { markerText } from "../chart/markers.js";

/** @typedef {import("./panel.js").Panel} Panel */

const seriesMax = 5000;
const printedMax = 30;

/**
 * fetchMarkers returns the samples of a selector in order of time, and the node's warnings.
 * @param {string} selector with the values of its variables
 * @param {TimeRange} shown
 * @param {AbortSignal} signal
 */
async function fetchMarkers(selector, { from, to }, signal) {
  const query = `${selector}\n[${Math.ceil(to - from) + 1}ms]`;
  const path = url("/api/v1/query", [["query", query], ["time", iso(to)], ["limit", seriesMax]]);
  /** @type {{ data: { result: RangeSeries[] }, warnings?: string[] }} */
  const { data, warnings = [] } = await request(path, { signal });
  const markers = data.result.flatMap(({ metric: { __name__: name, ...labels }, values = [] }) =>
    values.map(([seconds, value]) => ({
      time: Math.round(seconds * 1000),
      text: `${name}${value === "1" ? "" : `=${number(Number(value))}`} ${tags(labels)}`.trim(),
    })));
  return { markers: markers.sort((a, b) => a.time - b.time), warnings };
}

/** MarkerFeed has what the refresher needs of a panel, and is loaded like one. */
export class MarkerFeed {
  root = el("div", { class: "marker-notes" });
  /** On paper, this follows the panels. */
  list = el("div", { class: "marker-list on-paper soft" });
  cost = 1;
  /** @type {Marker[]} */
  markers = [];
  /** @type {Partial<Query>} the time range that decides how often it refreshes */
  query = {};
  template = {};
  #problems = el("div");
  #age = el("div");
  #selector = "";
  /** @type {Chosen} */
  #chosen = new Map();
  /** @type {Panel[]} */
  #panels = [];
  #selection = "";

  constructor() {
    this.root.append(this.#problems, this.#age);
  }

  /** A dashboard without a selector or without charts sends no query. */
  get isNeeded() {
    return this.#selector !== "" && this.#panels.length > 0;
  }

  /**
   * select sets what the next load reads, and reports whether that differs from the last selection.
   * @param {string} selector
   * @param {{ chosen: Chosen, time: Partial<Query>, panels: Panel[] }} board
   */
  select(selector, { chosen, time, panels }) {
    this.#selector = selector;
    this.#chosen = chosen;
    this.#panels = panels.filter(({ chart }) => chart !== undefined);
    this.query = time;
    this.template = { ...time, refresh: "" };
    const ranges = new Set(this.#panels.map(({ query: { span, from, to } }) => [span, from, to].join()));
    const selection = JSON.stringify([selector, [...chosen], [...ranges]]);
    const isNew = selection !== this.#selection;
    this.#selection = selection;
    if (isNew) this.#problems.replaceChildren();
    this.#show(isNew ? [] : this.markers);
    return isNew;
  }

  deselect() {
    this.#selection = "";
  }

  /** @param {number} [age] in milliseconds, if the markers are old */
  showAge(age) {
    update(this.#age, age !== undefined && this.isNeeded &&
      el("p", { class: "problem" }, `The markers are ${duration(age)} old.`));
  }

  /**
   * load covers the ranges of all charts.
   * @param {TimeRange} _shared
   * @param {AbortSignal} signal
   */
  async load(_shared, signal) {
    const ranges = this.#panels.map(({ query }) => range(query));
    const whole = { from: Math.min(...ranges.map(({ from }) => from)), to: Math.max(...ranges.map(({ to }) => to)) };
    try {
      const { markers, warnings } = await fetchMarkers(fillPromQL(this.#selector, this.#chosen), whole, signal);
      if (signal.aborted) return;
      this.#show(markers);
      update(this.#problems, warnings.map((text) => el("p", { class: "soft" },
        isTruncation(text) ? `Only the markers of ${count(seriesMax)} series are shown.` : `Markers: ${text}`)));
    } catch (failure) {
      if (signal.aborted) return;
      this.#show([]);
      // A dashboard with markers of alerts may be shared with tokens that read none.
      update(this.#problems, isForbidden({ failure }) ?
        el("p", { class: "soft" }, "Markers of alerts are not shown to this token.") :
        el("p", { class: "problem" }, "The markers cannot be loaded. ", reasonOf(/** @type {Error} */ (failure))));
    }
  }

  /** @param {Marker[]} markers */
  #show(markers) {
    this.markers = markers;
    for (const { chart } of this.#panels) chart?.setMarkers(markers);
    const earlier = markers.length - printedMax;
    update(this.list, earlier > 0 && el("p", {}, `${count(earlier)} earlier markers, and:`),
      markers.slice(-printedMax).map((marker) => el("p", {}, markerText(marker))));
  }
}
