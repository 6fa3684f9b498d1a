// The words of a rule's preview. past is the result of replay, or null for a recording rule and for one that lacks
// its threshold.

import { counted, duration, moment } from "../base/format.js";
import { objectionTo } from "../promql/percentage.js";
import { el } from "../widgets/dom.js";
import { mostAtOnce, seriesMax } from "./replay.js";
import { fired } from "./timeline.js";

export const seriesCount = ({ length }) => `${length > seriesMax ? `more than ${seriesMax}` : length} series`;

// verdict returns the headline of the preview and its explanation. failure is the result of failureOf.
export function verdict(rule, past, values, unmatched, failure) {
  const say = (kind, headline, detail) => [el("strong", { class: `state ${kind}` }, headline),
    el("p", { class: "note" }, detail)];
  if (rule.lacking) return say("poor", "Needs a threshold", rule.lacking);
  if (failure !== "") return say("bad", "Would have failed", failure);
  const alerts = past?.series.flatMap((series) => series.alerts) ?? [];
  if (alerts.length === 0 && values.result.length === 0) {
    if (unmatched.length > 0) return say("poor", "Matches no series", "Check its metric names and labels.");
    if (values.young) return say("poor", "Has no values yet", "Its first ones are newer than the last evaluation.");
    if (!values.filters) {
      return say("poor", "Has no values", "Its selectors match series, but it computes nothing from them. Check " +
        "that the labels of operands match, and that ranges cover at least two samples.");
    }
  }
  if (past === null) return say("good", `Would have recorded ${seriesCount(values.result)}`, "");
  const firing = fired(alerts).length;
  const brief = alerts.filter(({ firedAt, endedAt }) => firedAt === null && endedAt <= past.to).length;
  const ongoing = alerts.filter(({ endedAt }) => endedAt > past.to);
  const detail = [
    firing > 0 && `In ${past.series.filter((series) => fired(series.alerts).length > 0).length} series.`,
    ongoing.length > 0 && `At the end of the range: ${fired(ongoing).length} firing, ` +
      `${ongoing.length - fired(ongoing).length} pending.`,
    brief > 0 && `${counted(brief, "alert")} ended while pending.`,
    `Evaluated every ${duration(past.step)}.`,
  ].filter(Boolean).join(" ");
  const isDoubtful = objectionTo(values.threshold, values.scale, values.result) !== "";
  if (firing === 0) return say(isDoubtful ? "poor" : "good", "Would not have fired", detail);
  return say("bad", `Would have fired ${counted(firing, "alert")}`, detail);
}

// failureOf says why evaluations of the rule would have failed, or returns "".
export function failureOf(rule, { limit }, past, values) {
  const { collides, most } = past === null ? recorded(values.result, rule.labels) :
    { collides: past.collides, most: mostAtOnce(past.series.flatMap((series) => series.alerts)) };
  if (collides) return "Several series have the same labels once the metric name is dropped and the rule's are set.";
  const results = counted(most, past === null ? "series" : "alert");
  return limit > 0 && most > limit ? `It has up to ${results} at once, and the group's limit is ${limit}.` : "";
}

// recorded returns the most series that a recording rule has at one time, and whether two get the same labels.
function recorded(result, ruleLabels) {
  const keysAt = new Map();
  for (const { metric, values = [] } of result) {
    const kept = Object.entries(metric).filter(([name]) => name !== "__name__" && !Object.hasOwn(ruleLabels, name));
    const key = JSON.stringify(kept);
    for (const [time] of values) {
      if (!keysAt.has(time)) keysAt.set(time, []);
      keysAt.get(time).push(key);
    }
  }
  const all = [...keysAt.values()];
  return {
    collides: all.some((keys) => new Set(keys).size < keys.length),
    most: Math.max(0, ...all.map((keys) => keys.length)),
  };
}

// doubts says why a rule may not do what its author means.
export function doubts({ pendingFor, warning }, { range }, { interval }, { threshold, scale, result }) {
  const isShort = range * 1000 < interval && !(pendingFor > 0); // a lasting condition shows in any range
  return [
    isShort && `A range of ${duration(range * 1000)} is shorter than the ${duration(interval)} between evaluations, ` +
      "so the rule misses the samples in between. Make the range longer than the interval.",
    warning,
    objectionTo(threshold, scale, result),
  ].filter(Boolean);
}

// caveats says where the preview differs from what the node would have done.
export function caveats(rule, analysis, group, past, range) {
  const byValue = Object.keys(rule.labels).find((name) => /\{\{.*(\$value|\.Value)\b/s.test(rule.labels[name]));
  return [
    past.step > group.interval && `The group is evaluated every ${duration(group.interval)}, but this preview only ` +
      `every ${duration(past.step)}. A shorter range is exact.`,
    past.from > range.from && `The results are too large, so this preview begins only at ${moment(past.from)}.`,
    past.incomplete && `More than ${seriesMax} series have alerts. The others are missing here, also from the counts.`,
    byValue && `The label ${byValue} contains the value, so each new value starts a new alert, which this preview ` +
      "does not show. Put the value in an annotation.",
    analysis.usesStartOrEnd && "In a rule, @ start() and @ end() mean each evaluation's time; here not.",
  ].filter(Boolean);
}
