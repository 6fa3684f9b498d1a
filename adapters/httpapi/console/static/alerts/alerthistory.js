// @ts-check
// The History view of the Alerts page: when alerts fired and for how long, as the series ALERTS has recorded it,
// and who was told.

import { now, url } from "../base/api.js";
import { count, counted, dateTick, duration, milliseconds, moment, units } from "../base/format.js";
import { zoneName } from "../base/zone.js";
import { isTruncation } from "../query/omitted.js";
import { iso, range, read } from "../query/query.js";
import { windows } from "../query/windows.js";
import { el, every, update } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { canRefresh, timeRange } from "../widgets/times.js";
import { firingChart, stateAddress } from "./firingchart.js";
import { fetchFirings, fetchRules, ruleOf, seriesMax } from "./firings.js";
import { notificationHistory } from "./notifications.js";
import { timeline } from "./timeline.js";

/** @typedef {import("./firings.js").Series} Series */

const stepsMax = 3000;
const marginMin = 30 * units.m; // of a chart, before and after its alert

/**
 * @param {HTMLElement} root
 * @param {URLSearchParams} parameters
 * @param {AbortSignal} signal
 */
export function alertHistory(root, parameters, signal) {
  if (!parameters.has("span")) parameters.set("span", "1d");
  const time = read(parameters.toString());
  const alert = alertIn(parameters);
  const go = (/** @type {Record<string, string>} */ { span, from, to, refresh }) => {
    if (!signal.aborted) location.assign(addressOf({ span, from, to, refresh }, alert));
  };
  const onZoom = (/** @type {number} */ from, /** @type {number} */ to) => go({ from: iso(from), to: iso(to) });
  const list = el("div", { class: "history" }, el("p", { class: "note" }, "Loading…"));
  const period = el("p", { class: "on-paper" });
  root.append(timeRange(time, go, { more: [] }), period, list);
  const chart = alert && firingChart(list, alert, onZoom, signal);
  const load = async () => {
    if (list.querySelector("details[open]") !== null) return; // somebody is reading it
    try {
      const shown = range(time);
      update(period, `${moment(shown.from)} – ${moment(shown.to)} · times in ${zoneName()}`);
      const loadAll = () => Promise.all([historyOf(shown, signal), notificationHistory(shown, undefined, signal)]);
      if (chart === undefined) update(list, ...await loadAll());
      else await chart(shown);
    } catch (failure) {
      update(list, el("p", { class: "problem" }, reasonOf(/** @type {Error} */ (failure))));
    }
  };
  const seconds = milliseconds(time.refresh) / 1000;
  if (seconds > 0 && canRefresh(time)) every(seconds, signal, load);
  else load();
}

/**
 * @param {TimeRange} chosen
 * @param {AbortSignal} signal
 */
async function historyOf({ from, to: end }, signal) {
  const to = Math.max(from, Math.min(end, Math.floor(now())));
  const step = windows.map(milliseconds).find((ms) => ms * stepsMax >= to - from) ?? units.w;
  const rules = await fetchRules(signal);
  const { series, warnings } = await fetchFirings({ from, to, step }, rules, signal);
  for (const one of series) addAddresses(one, ruleOf(one, rules), { to, step });
  const problems = warnings.map((text) => el("p", { class: "alarm" },
    isTruncation(text) ? `Only ${count(seriesMax)} series are shown. Choose a shorter range.` : text));
  if (series.length === 0) return [...problems, el("p", { class: "note" }, "No alert fired in this range.")];
  const latest = (/** @type {Series} */ { alerts }) => alerts[alerts.length - 1];
  series.sort((a, b) => latest(b).firedAt - latest(a).firedAt);
  const sections = [...new Set(series.map(({ name }) => name))].map((name) => {
    const own = series.filter((one) => one.name === name);
    return el("section", {}, el("h2", {}, el("a", { href: latest(own[0]).address }, name)),
      timeline({ series: own, from, to }, { hasKey: false }));
  });
  const total = counted(series.flatMap(({ alerts }) => alerts).length, "alert");
  const ticks = [0, 1, 2, 3, 4].map((i) => el("span", {}, dateTick(from + (i * (to - from)) / 4, units.m)));
  return [
    el("p", { class: "note" }, `${total} fired, silenced or not · ${zoneName()} · resolution ${duration(step)}`),
    ...problems, el("div", { class: "axis soft", "aria-hidden": "true" }, ticks), ...sections,
  ];
}

/**
 * addAddresses links each alert to the values that its rule compares, or to its state if the rule is gone.
 * @param {Series} series
 * @param {import("./firings.js").Rule | undefined} rule
 * @param {{ to: number, step: number }} shown
 */
function addAddresses(series, rule, { to: end, step }) {
  const margin = Math.max(marginMin, 2 * step, 3 * (rule?.group.interval ?? 0));
  const rounded = (/** @type {number} */ time) => Math.round(time / units.m) * units.m;
  for (const alert of series.alerts) {
    const from = rounded(alert.firedAt - (rule?.duration ?? 0) * units.s - margin);
    const to = rounded(Math.min(end, alert.endedAt) + margin);
    alert.address = rule ? addressOf({ from: iso(from), to: iso(to) }, series) : stateAddress(series, { from, to });
  }
}

/**
 * addressOf returns the address of the history, or of the chart of one alert.
 * @param {Record<string, string>} time
 * @param {import("./firings.js").Alert} [alert]
 */
function addressOf(time, alert) {
  const labels = new URLSearchParams(alert?.labels).toString();
  return url("#/alerts", Object.entries({ view: "history", alert: alert?.name, labels, ...time }));
}

/** @param {URLSearchParams} parameters of an address from addressOf */
function alertIn(parameters) {
  const name = parameters.get("alert");
  const labels = Object.fromEntries(new URLSearchParams(parameters.get("labels") ?? ""));
  return name === null ? undefined : { name, labels };
}
