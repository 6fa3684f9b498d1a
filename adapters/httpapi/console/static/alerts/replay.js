// Replays an alerting rule over a past time range, with range queries at the times at which the node would have
// evaluated it. Times and durations are in milliseconds.

import { request, url } from "../base/api.js";
import { periodIn, readsEachStep } from "../promql/periodcall.js";

const stepsMax = 45_000; // 30 days of minutes, or 7 days of 15 seconds
const periodStepsMax = 1500; // a day of minutes; each chunk reads a whole period
const periodReadsMax = 24; // where each step does
const chunkSteps = 360; // bounds the time of a query, and with seriesMax its response
export const seriesMax = 500;
const pointsMax = 3_000_000; // about 60 MB; older chunks are not read

// slotOffset returns how long after each multiple of its interval a group is due, as rule.Group.Slot does.
export function slotOffset({ file, name, interval }) {
  let hash = 0xcbf29ce484222325n; // FNV-1a
  for (const byte of new TextEncoder().encode(`${file};${name}`)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  }
  const grain = interval % 1000 === 0 ? 1000 : 1;
  return Number(hash % BigInt(interval / grain)) * grain;
}

// slotOf returns the last time up to time at which a group is due, if it is evaluated only once in each step.
export function slotOf(group, step, time) {
  const offset = slotOffset(group);
  return Math.floor((time - offset) / step) * step + offset;
}

// leadOf returns how long before a range its alerts may begin.
const leadOf = (rule, { interval }) => rule.pendingFor + rule.keepFiringFor + interval;

// stepOf returns the time between the evaluations of a replay.
export function stepOf(rule, group, { from, to }) {
  const ofPeriod = readsEachStep(rule.expr ?? "") ? periodReadsMax : periodStepsMax;
  const steps = periodIn(rule.expr ?? "") === "" ? stepsMax : ofPeriod;
  return Math.ceil((to - from + leadOf(rule, group)) / group.interval / steps) * group.interval;
}

// evaluations yields { start, result, warnings } for chunks of the evaluations from first to last, the newest first.
// A subquery costs the same whatever the step, so a chunk covers the same time as one with the step finest.
export async function* evaluations(expr, { queryOffset }, { first, last, step, finest = step }, signal) {
  const count = Math.ceil(chunkSteps * finest / step);
  for (let end = last; end >= first; end -= count * step) {
    const start = Math.max(first, end - (count - 1) * step);
    const times = [["start", (start - queryOffset) / 1000], ["end", (end - queryOffset) / 1000]];
    const parameters = [["query", expr], ...times, ["step", `${step}ms`], ["limit", seriesMax + 1]];
    const { data, warnings = [] } = await request(url("/api/v1/query_range", parameters), { signal });
    yield { start, result: data.result, warnings };
  }
}

// alertsOf returns the alerts of one series, as rule.Rule.Advance makes them: [{ activeAt, firedAt, endedAt }], where
// firedAt is null for one that stayed pending. runs are the [first, last] of consecutive evaluations with a result.
export function alertsOf(runs, { step, pendingFor, keepFiringFor }) {
  const inSteps = (duration) => Math.ceil(duration / step) * step;
  const alerts = [];
  for (const [first, last] of runs) {
    // A result at the very evaluation that would resolve an alert continues it.
    if (alerts.length === 0 || first > alerts.at(-1).endedAt) alerts.push({ activeAt: first, firedAt: null });
    const alert = alerts.at(-1);
    const due = alert.activeAt + inSteps(pendingFor);
    if (due <= last) alert.firedAt = due;
    alert.endedAt = last + step + (alert.firedAt === null ? 0 : inSteps(keepFiringFor));
  }
  return alerts;
}

// replay evaluates rule, { expr, labels, pendingFor, keepFiringFor }, of group, { file, name, interval, queryOffset }.
// It returns the series with alerts in the range, [{ labels, alerts }], and
// - from and to, the range that it covers: from is later than requested if the results were too large;
// - step, the time between evaluations: more than the interval if there would be too many;
// - incomplete, whether series were dropped, and collides, whether two series made the same alert at once.
// onResult receives the result of each range query.
export async function replay(rule, group, { from, to }, signal, onResult = () => {}) {
  const lead = leadOf(rule, group);
  const step = stepOf(rule, group, { from, to });
  const [first, last] = [slotOf(group, step, from - lead), slotOf(group, step, to)];
  const found = new Map();
  let incomplete = false;
  let points = 0;
  let covered = from;
  for await (const { start, result } of evaluations(rule.expr, group, { first, last, step }, signal)) {
    onResult(result);
    incomplete ||= result.length > seriesMax;
    for (const { metric, values = [], histograms = [] } of result.slice(0, seriesMax)) {
      const labels = identity(metric, rule.labels);
      const key = JSON.stringify(labels);
      if (!found.has(key)) found.set(key, { labels, runs: [] });
      const times = values.concat(histograms).map(([time]) => Math.round(time * 1000) + group.queryOffset);
      found.get(key).runs.push(...runsOf(times, step));
      points += times.length;
    }
    if (points >= pointsMax && start > first) {
      covered = Math.min(last, Math.max(from, start + lead));
      break;
    }
  }
  const all = [...found.values()].map(({ labels, runs }) => ({ labels, runs: runs.sort(([a], [b]) => a - b) }));
  const collides = all.some(({ runs }) => runs.some(([start], i) => i > 0 && start <= runs[i - 1][1]));
  const inRange = (runs) => alertsOf(runs, { ...rule, step }).filter(({ endedAt }) => endedAt > covered);
  const series = all.map(({ labels, runs }) => ({ labels, alerts: inRange(runs) })).filter((s) => s.alerts.length > 0);
  return { series, from: covered, to, step, incomplete, collides };
}

// identity returns the labels of a series that tell its alert from others: not the name, nor those that the rule sets
// to a constant.
export function identity(metric, ruleLabels) {
  const isConstant = (name) => Object.hasOwn(ruleLabels, name) && !ruleLabels[name].includes("{{");
  const counts = ([name]) => name !== "__name__" && name !== "alertname" && !isConstant(name);
  return Object.fromEntries(Object.entries(metric).filter(counts));
}

function runsOf(times, step) {
  const runs = [];
  for (const time of times) {
    if (runs.at(-1)?.[1] === time - step) runs.at(-1)[1] = time;
    else runs.push([time, time]);
  }
  return runs;
}

// mostAtOnce returns the greatest number of alerts that were active at the same time.
export function mostAtOnce(alerts) {
  const changes = alerts.flatMap(({ activeAt, endedAt }) => [[activeAt, 1], [endedAt, -1]]);
  let [active, most] = [0, 0];
  for (const [, change] of changes.sort((a, b) => a[0] - b[0] || a[1] - b[1])) {
    active += change;
    most = Math.max(most, active);
  }
  return most;
}
