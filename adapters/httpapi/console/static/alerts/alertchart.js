// The chart of a rule: the values that it compares, the threshold, and when its alerts fired.

import { now, request, url } from "../base/api.js";
import { duration, tags, units } from "../base/format.js";
import { align, seriesOf } from "../query/lines.js";
import { isTruncation } from "../query/omitted.js";
import { el, update } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { patch } from "../widgets/inplace.js";
import { Chart } from "../chart/chart.js";
import { names } from "../chart/legend.js";
import { conditionOf } from "./firingchart.js";

const linesMax = 10;
const linesRead = 500; // to find those of alerts among them
const pointsWanted = 240;
const reloadAfter = 15_000; // milliseconds

export class AlertChart {
  #loaded = null; // the last response, with its range
  #dueAt = 0; // when to query again
  #drawn = ""; // the keys of the alerts in the chart

  constructor(signal) {
    this.signal = signal;
    this.note = el("p", { class: "soft" }, "Loading…");
    const onZoom = (from, to) => location.assign(this.#address(from, to));
    this.chart = new Chart({ onZoom, onBack: () => history.back() });
    this.chart.root.classList.add("small");
    this.names = el("div", { class: "names" });
    this.root = el("div", { class: "alert-chart" }, this.chart.root, this.names, this.note);
  }

  close() {
    this.chart.close();
  }

  #address(from, to) {
    const time = (ms) => new Date(ms).toISOString();
    const range = from === undefined ? [["span", "6h"]] : [["from", time(from)], ["to", time(to)]];
    return url("#/explore", [["mode", "promql"], ["promql", this.query], ...range]);
  }

  // show draws the series of these alerts of a rule, from shortly before the first of them.
  async show(expression, alerts) {
    this.alerts = alerts;
    if (now() >= this.#dueAt) await this.#load(expression);
    const keys = this.alerts.map((alert) => alert.key + alert.state).join();
    if (this.#loaded === null || keys === this.#drawn) return;
    this.#drawn = keys;
    this.#draw();
  }

  async #load(expression) {
    this.#dueAt = Infinity;
    const to = now();
    const active = this.alerts.reduce((most, alert) => Math.max(most, to - Date.parse(alert.activeAt)), 0);
    const span = Math.min(7 * units.d, Math.max(units.h, 1.5 * active));
    const step = Math.max(15, Math.ceil(span / pointsWanted / 15_000) * 15);
    const from = to - span;
    try {
      const { comparison } = await conditionOf(expression, this.signal);
      this.query = comparison?.expr ?? expression;
      this.threshold = comparison?.threshold;
      const path = url("/api/v1/query_range",
        [["query", this.query], ["start", from / 1000], ["end", to / 1000], ["step", step], ["limit", linesRead]]);
      const { data, warnings = [] } = await request(path, { signal: this.signal });
      this.#loaded = { result: data.result, warnings: warnings.filter((text) => !isTruncation(text)), from, to };
      this.#drawn = "";
    } catch (failure) {
      this.#loaded = null;
      patch(this.note, el("span", { class: "problem" }, "The chart cannot be updated. ", reasonOf(failure)));
    }
    this.#dueAt = now() + reloadAfter;
  }

  #draw() {
    const { result, warnings, from, to } = this.#loaded;
    const alerting = result.filter(({ metric }) => this.alerts.some((alert) => belongsTo(metric, alert)));
    const chosen = (alerting.length > 0 ? alerting : result).slice(0, linesMax);
    const data = align(seriesOf({ data: { result: chosen } }, { mode: "promql" }));
    const threshold = this.threshold === undefined ? "" : `, with the threshold ${this.threshold}`;
    const label = `${this.query} over the last ${duration(to - from)}${threshold}. Arrow keys read the values.`;
    this.chart.setMarkers(this.alerts.filter(({ state }) => state === "firing").map(firingOf)
      .sort((a, b) => a.time - b.time));
    this.chart.show(data, { from, to, limit: this.threshold, label });
    update(this.names, names(data, this.chart));
    const total = `${result.length}${result.length === linesRead ? " or more" : ""}`;
    const others = alerting.length === 0 ? ", not those of these alerts" : "";
    patch(this.note, result.length > chosen.length && `${chosen.length} of ${total} series${others} · `,
      warnings.map((text) => `${text} · `), el("a", { href: this.#address() }, "Explore it"));
  }
}

// firingOf returns the marker of an alert, which fires at the first evaluation after it has been pending long enough.
function firingOf({ activeAt, rule: { duration: pending, interval }, labels: { alertname, ...labels } }) {
  const time = Date.parse(activeAt) + Math.ceil(pending / interval) * interval * units.s;
  return { time: Math.min(time, now()), text: `fired ${tags(labels)}` };
}

// belongsTo reports whether an alert has the labels of a series, except for those that its rule sets.
function belongsTo(metric, { labels, rule }) {
  for (const name in metric) {
    if (labels[name] !== metric[name] && name !== "__name__" && !Object.hasOwn(rule.labels, name)) return false;
  }
  return true;
}
