// The preview of a rule: the values of its expression over a past range, and when it would have fired.

import { now, request, url } from "../base/api.js";
import { milliseconds } from "../base/format.js";
import { unitOfExpression, withUnit } from "../base/unit.js";
import { analyze } from "../promql/analysis.js";
import { scaleOf } from "../promql/percentage.js";
import { selectorsIn } from "../promql/selector.js";
import { align, seriesOf } from "../query/lines.js";
import { el, options } from "../widgets/dom.js";
import { missing } from "../widgets/missing.js";
import { Chart } from "../chart/chart.js";
import { names } from "../chart/legend.js";
import { identity, replay, stepOf } from "./replay.js";
import { RuleValues, nearnessTo, pointsWanted } from "./rulevalues.js";
import { fired, timeline } from "./timeline.js";
import { caveats, doubts, failureOf, seriesCount, verdict } from "./verdict.js";

const spans = [["1h", "Last hour"], ["6h", "Last 6 hours"], ["1d", "Last day"], ["7d", "Last 7 days"],
  ["30d", "Last 30 days"]];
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
    if (this.rule !== undefined) this.show(this.rule, this.group);
  }

  // show previews a rule of a group, both as replay takes them. The rule also has alerting, and the group has limit.
  // A rule of the editor has the unit, scale, lacking and warning of Condition.apply, and its operator (direction).
  // It returns the values that it has drawn, if any.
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
      const analysis = await analyze(rule.expr, signal);
      const [{ past, values }, unmatched] = await Promise.all([
        evaluate(rule, analysis, group, range, signal),
        unmatchedSelectors(rule.expr, range, this.suggestions, signal),
      ]);
      if (!signal.aborted) this.draw({ analysis, past, unmatched, values, range });
      return values;
    } catch (failure) {
      if (!signal.aborted) this.fail(failure);
    }
  }

  fail({ message }) {
    this.turn.abort();
    this.say(el("p", { class: "problem" }, this.explain(message)));
  }

  say(...verdict) {
    this.root.classList.remove("loading");
    this.verdict.replaceChildren(...verdict);
    this.result.hidden = true;
  }

  draw({ analysis, past, unmatched, values, range }) {
    const { rule, group } = this;
    const notes = [...unmatched, ...doubts(rule, analysis, group, values), ...values.warnings,
      ...(past === null ? [] : caveats(rule, analysis, group, past, range))];
    this.say(...verdict(rule, past, values, unmatched, failureOf(rule, group, past, values)),
      ...notes.map((text) => el("p", { class: "alarm" }, text)));
    if (values.result.length === 0 && !past?.series.length) return;
    const result = chosen(values, past, rule.labels);
    const { threshold, unit } = values;
    const query = { mode: "promql", promql: values.compared, unit: "" };
    const data = align(seriesOf({ data: { result } }, query).map((series) => ({ ...series, unit })));
    const { from, to } = past ?? range;
    const about = [values.reading, threshold !== undefined && `threshold ${withUnit(threshold, unit, 8)}`,
      result.length < values.result.length && `${result.length} of ${seriesCount(values.result)}`].filter(Boolean);
    const label = `${values.compared}: ${about.join(", ")}. Arrow keys read the values.`;
    this.result.hidden = false;
    this.chart.show(data, { from, to, limit: threshold, label });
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

// evaluate returns the replay of a complete alerting rule (past), and the values that a rule compares with its
// threshold, or else those of its whole expression.
async function evaluate(rule, analysis, group, range, signal) {
  const { expr: compared = rule.expr, operator = rule.direction ?? ">", threshold } =
    (rule.alerting && analysis.comparison) || {};
  const step = rule.alerting ? stepOf(rule, group, range) :
    Math.ceil((range.to - range.from) / pointsWanted / group.interval) * group.interval;
  const nearness = nearnessTo(operator, threshold);
  const points = new RuleValues(group, { ...range, step }, nearness);
  const replays = rule.alerting && !rule.lacking;
  const past = replays ? await replay(rule, group, range, signal, (result) => points.add(result)) : null;
  const read = await points.read(compared, signal);
  const named = rule.unit ?? unitOfExpression(analysis);
  const scale = rule.scale ?? scaleOf(rule, analysis, named);
  const unit = scale === "fraction" ? "ratio" : named;
  const empty = read.result.length === 0 && await whyEmpty(compared, range, signal);
  return { past, values: { ...read, compared, threshold, unit, scale, nearness, ...empty } };
}

// whyEmpty says whether an expression without values has its first ones since the last evaluation (young), or filters.
async function whyEmpty(expr, { to }, signal) {
  const [{ data }, { filters }] = await Promise.all([
    request(url("/api/v1/query", [["query", expr], ["time", to / 1000], ["limit", 1]]), { signal }),
    analyze(expr, signal),
  ]);
  return { young: data.result.length > 0, filters };
}

// chosen returns the series to draw: those that would have fired, or else those that came nearest.
function chosen({ result, nearness }, past, ruleLabels) {
  const firing = past?.series.filter(({ alerts }) => fired(alerts).length > 0) ?? [];
  const keys = new Set(firing.map(({ labels }) => JSON.stringify(labels)));
  const alerting = result.filter(({ metric }) => keys.has(JSON.stringify(identity(metric, ruleLabels))));
  const peak = ({ values = [] }) => Math.max(...values.map(([, v]) => nearness(+v)).filter(Number.isFinite));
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
