// The preview of a rule: the values of its expression over a past range, and when it would have fired.

import { comparison } from "./alertchart.js";
import { now, request, url } from "./api.js";
import { Chart } from "./chart.js";
import { el, options } from "./dom.js";
import { duration, milliseconds, number } from "./format.js";
import { names } from "./legend.js";
import { oneLine } from "./lexer.js";
import { align, seriesOf } from "./lines.js";
import { missing } from "./missing.js";
import { isTruncation } from "./omitted.js";
import { identity, replay, seriesMax } from "./replay.js";
import { selectorsIn } from "./selector.js";
import { fired, timeline } from "./timeline.js";
import { unitOf } from "./unit.js";
import { caveats, failureOf, seriesCount, verdict } from "./verdict.js";

const spans = [["1h", "Last hour"], ["6h", "Last 6 hours"], ["1d", "Last day"], ["7d", "Last 7 days"],
  ["30d", "Last 30 days"]];
const pointsWanted = 288;
const linesMax = 10;

export class Preview {
  // explain(message) returns the text to show for the error of a query.
  constructor({ suggestions, explain = (message) => message }, signal) {
    Object.assign(this, { suggestions, explain, turn: new AbortController(), zoomed: null });
    this.span = el("select", { name: "span", "aria-label": "Range of the preview", onchange: () => this.zoom(null) },
      options(spans, "1d"));
    this.back = el("button", { type: "button", class: "quiet", onclick: () => this.zoom(null), hidden: true },
      "Zoom out");
    this.chart = new Chart({ onZoom: (from, to) => this.zoom({ from, to }), onBack: () => this.zoom(null) });
    this.chart.root.classList.add("small");
    this.verdict = el("div", { class: "verdict", role: "status" });
    this.caption = el("div");
    this.timeline = el("div");
    this.result = el("div", { class: "result", hidden: true }, this.chart.root, this.caption, this.timeline);
    this.root = el("section", { class: "preview", "aria-label": "Preview" },
      el("div", { class: "row apart" }, el("h2", {}, "Preview"), el("div", { class: "times" }, this.back, this.span)),
      this.verdict, this.result);
    signal.addEventListener("abort", () => {
      this.turn.abort();
      this.chart.close();
    });
  }

  zoom(range) {
    const to = Math.floor(Math.min(now(), range?.to));
    this.zoomed = range !== null && range.from < to - 1000 ? { from: Math.floor(range.from), to } : null;
    if (document.activeElement === this.back) this.span.focus();
    this.back.hidden = this.zoomed === null;
    this.show(this.rule, this.group);
  }

  // show previews a rule of a group, both as replay takes them. The rule also has alerting, and the group has limit.
  async show(rule, group) {
    this.turn.abort();
    Object.assign(this, { rule, group, turn: new AbortController() });
    const { signal } = this.turn;
    const obstacle = obstacleOf(rule, group);
    if (obstacle !== "") return this.say(el("p", { class: "note" }, obstacle));
    this.verdict.replaceChildren(el("p", { class: "note" }, "Evaluating…"));
    this.root.classList.add("loading");
    const to = Math.floor(now());
    const range = this.zoomed ?? { from: to - milliseconds(this.span.value), to };
    try {
      const { data: formatted } = await request(url("/api/v1/format_query", [["query", rule.expr]]), { signal });
      const [past, unmatched] = await Promise.all([
        rule.alerting ? replay(rule, group, range, signal) : null,
        unmatchedSelectors(rule.expr, range, this.suggestions, signal),
      ]);
      const values = await valuesOf(oneLine(formatted), rule, group, past ?? range, signal);
      if (!signal.aborted) this.draw({ past, unmatched, values, range });
    } catch (failure) {
      if (!signal.aborted) this.say(el("p", { class: "problem" }, this.explain(failure.message)));
    }
  }

  say(...verdict) {
    this.root.classList.remove("loading");
    this.verdict.replaceChildren(...verdict);
    this.result.hidden = true;
  }

  draw({ past, unmatched, values, range }) {
    const { rule, group } = this;
    const notes = [...unmatched, ...values.warnings, ...(past === null ? [] : caveats(rule, group, past, range))];
    this.say(...verdict(past, values, unmatched, failureOf(rule, group, past, values)),
      ...notes.map((text) => el("p", { class: "alarm" }, text)));
    if (values.result.length === 0 && !past?.series.length) return;
    const result = chosen(values, past, rule.labels);
    const query = { mode: "promql", promql: values.compared, unit: "" };
    const data = align(seriesOf({ data: { result } }, query).map((series) => ({ ...series, unit: unitOf(query) })));
    const { from, to } = past ?? range;
    const about = [values.reading, values.threshold !== undefined && `threshold ${number(values.threshold, 8)}`,
      result.length < values.result.length && `${result.length} of ${seriesCount(values.result)}`].filter(Boolean);
    const label = `${values.compared}: ${about.join(", ")}. Arrow keys read the values.`;
    this.result.hidden = false;
    this.chart.show(data, { from, to, limit: values.threshold, label });
    this.caption.replaceChildren(el("div", { class: "names" }, names(data, this.chart)),
      el("p", { class: "soft" }, about.join(" · ")));
    this.timeline.replaceChildren(past?.series.length ? timeline(past) : "");
    this.timeline.style.paddingLeft = `${this.chart.plot?.left ?? 0}px`; // so that both share the time axis
  }
}

function obstacleOf({ expr, pendingFor, keepFiringFor }, { interval }) {
  if (expr === "") return "Enter an expression to see what the rule would have done.";
  return Number.isNaN(pendingFor + keepFiringFor + interval) ? "Enter durations such as 30s, 5m or 1h30m." : "";
}

// valuesOf queries what a rule compares with its threshold, or else its whole expression. Of the evaluations that share
// a point, it takes the one nearest to firing: otherwise the chart would miss the spikes that fire.
async function valuesOf(expr, { alerting }, { interval }, { from, to }, signal) {
  const { compared = expr, threshold } = (alerting && comparison(expr)) || {};
  const step = Math.ceil((to - from) / pointsWanted / interval) * interval;
  const operator = expr.slice(compared.length).trim()[0];
  const extreme = step > interval && { ">": ["max", "highest"], "<": ["min", "lowest"] }[operator];
  const start = to - Math.floor((to - from) / step) * step;
  const parameters = [["start", start / 1000], ["end", to / 1000], ["step", `${step}ms`], ["limit", seriesMax + 1]];
  const read = async (query, reading) => {
    const response = await request(url("/api/v1/query_range", [["query", query], ...parameters]), { signal });
    const warnings = response.warnings?.filter((text) => !isTruncation(text)) ?? [];
    return { result: response.data.result, warnings, compared, threshold, reading, below: operator === "<" };
  };
  const sampled = () => read(compared, `A value every ${duration(step)}`);
  if (!extreme) return sampled();
  // The second operand has the series that began after the subquery's last step.
  const extremes = `${extreme[0]}_over_time((${compared})[${step}ms:${interval}ms]) or (${compared}) + 0`;
  try {
    return await read(extremes, `The ${extreme[1]} value of each ${duration(step)}`);
  } catch (failure) {
    if (failure.status !== 422) throw failure;
    return sampled(); // it is too large, or has series that differ only in their names, which functions drop
  }
}

// chosen returns the series to draw: those that would have fired, or else those that came nearest.
function chosen({ result, below }, past, ruleLabels) {
  const firing = past?.series.filter(({ alerts }) => fired(alerts).length > 0) ?? [];
  const keys = new Set(firing.map(({ labels }) => JSON.stringify(labels)));
  const alerting = result.filter(({ metric }) => keys.has(JSON.stringify(identity(metric, ruleLabels))));
  const peak = ({ values = [] }) => Math.max(...values.map(([, v]) => (below ? -v : +v)).filter(Number.isFinite));
  return (alerting.length > 0 ? alerting : result).map((series) => [peak(series), series])
    .sort(([a], [b]) => b - a).slice(0, linesMax).map(([, series]) => series);
}

// unmatchedSelectors returns a message for each selector that has no series in the range, which is mostly a typo.
async function unmatchedSelectors(expr, { from, to }, suggestions, signal) {
  const messages = await Promise.all([...new Set(selectorsIn(expr))].map(async (selector) => {
    const parameters = [["match[]", selector], ["start", from / 1000], ["end", to / 1000], ["limit", 1]];
    const { data } = await request(url("/api/v1/series", parameters), { signal });
    if (data.length > 0) return "";
    const unknown = await missing({ mode: "promql", promql: selector }, suggestions);
    return unknown || `No series matches ${selector} in this range.`;
  }));
  return [...new Set(messages)].filter(Boolean);
}
