// The chart of a rule: the values that it compares, and the threshold.

import { now, request, url } from "./api.js";
import { Chart } from "./chart.js";
import { el } from "./dom.js";
import { duration, units } from "./format.js";
import { names } from "./legend.js";
import { align, seriesOf } from "./lines.js";

const linesMax = 20;
const linesRead = 500; // to find those of alerts among them
const pointsWanted = 240;
const refreshed = 15_000; // milliseconds until a chart is reloaded

// comparison splits an expression, as Prometheus writes it, into what it compares and the number at its end. It returns null for
// other ones.
export function comparison(expression) {
  const match = /^(.+) (?:>=?|<=?|==|!=) (-?[0-9.]+(?:e[+-]?[0-9]+)?)$/s.exec(expression);
  if (match === null) return null;
  const [, compared, threshold] = match;
  let depth = 0;
  const outside = compared.replace(/"(?:[^"\\]|\\.)*"/g, '""').replace(/[(){}[\]]|[^(){}[\]]+/g, (part) => {
    if ("({[".includes(part)) depth++;
    else if (")}]".includes(part)) depth--;
    else if (depth === 0) return part;
    return "";
  });
  return depth !== 0 || / (and|or|unless) /.test(` ${outside} `) ? null : { compared, threshold: Number(threshold) };
}

export class AlertChart {
  constructor(signal) {
    this.signal = signal;
    this.note = el("p", { class: "soft" }, "Reading its values…");
    this.chart = new Chart({ onZoom: (from, to) => { location.hash = this.address(from, to); }, onBack: () => history.back() });
    this.chart.root.classList.add("small");
    this.names = el("div", { class: "names" });
    this.root = el("div", {}, this.chart.root, this.names, this.note);
    this.loadedAt = 0;
  }

  close() { this.chart.close(); }

  address(from, to) {
    const times = from === undefined ? [["span", "6h"]] : [["from", new Date(from).toISOString()], ["to", new Date(to).toISOString()]];
    return url("#/explore", [["mode", "promql"], ["promql", this.query], ...times]);
  }

  // show queries the values from shortly before the first alert, at most every 15 seconds.
  async show(rule) {
    const to = now();
    if (to - this.loadedAt < refreshed) return;
    this.loadedAt = to;
    const parts = comparison(rule.query);
    this.query = parts?.compared ?? rule.query;
    const active = to - Math.min(...rule.alerts.map((alert) => Date.parse(alert.activeAt)));
    const span = Math.min(7 * units.d, Math.max(units.h, 1.5 * active));
    const step = Math.max(15, Math.ceil(span / pointsWanted / 15_000) * 15);
    const from = to - span;
    try {
      const path = url("/api/v1/query_range", [["query", this.query], ["start", from / 1000], ["end", to / 1000], ["step", step], ["limit", linesRead]]);
      const response = await request(path, { signal: this.signal });
      const { result } = response.data;
      const chosen = ofAlerts(result, rule.alerts).slice(0, linesMax);
      const data = align(seriesOf({ data: { result: chosen } }, { mode: "promql" }));
      this.chart.show(data, { from, to, step: step * 1000, limit: parts?.threshold, label: `${this.query} over the last ${duration(span)}${parts === null ? "" : `, with the threshold ${parts.threshold}`}. Arrow keys read the values.` });
      this.names.replaceChildren(...names(data, this.chart));
      this.note.replaceChildren(result.length > chosen.length ? `${chosen.length} of ${result.length}${result.length === linesRead ? " or more" : ""} lines · ` : "", el("a", { href: this.address() }, "Explore it"));
    } catch (failure) {
      if (!this.signal.aborted) this.note.replaceChildren(failure.message);
    }
  }
}

// ofAlerts returns the series with alerts before the others. An alert has the labels of its series.
function ofAlerts(result, alerts) {
  const alerting = ({ metric }) => alerts.some(({ labels }) => Object.entries(metric).every(([key, value]) => key === "__name__" || labels[key] === value));
  const firing = result.filter(alerting);
  return firing.length > 0 ? firing : result;
}
