// The fields that all queries of a chart share: time range, window and style.

import { now } from "../base/api.js";
import { windowAt } from "../base/calendar.js";
import { shiftedPeriods } from "../base/calendartime.js";
import { milliseconds, moment } from "../base/format.js";
import { isMoving, readMoment, writeMoment } from "../base/moments.js";
import { canCompare, comparisons } from "../query/comparison.js";
import { hasWindows } from "../query/languages.js";
import { lookOf, looks } from "../query/look.js";
import { calendar, fixed, iso, moves, queries, range, spans, windowOf, windows } from "../query/query.js";
import { calendarNameOf, calendarRanges, isOpen } from "../query/range.js";
import { el, options } from "./dom.js";

// timeRange returns the presets and the fields From, To and Refresh for a chart's { span, from, to, refresh }. Each
// change calls go with the next chart. comparison follows the presets, extra are fields to put before Refresh, and more
// are further spans.
export function timeRange(chart, go, { comparison = null, extra = [], more = ["all"] } = {}) {
  const isPreset = chart.from === "" && chart.to === "";
  const presets = [...new Set([...spans, chart.span])].filter((span) => span !== "all")
    .sort((a, b) => milliseconds(a) - milliseconds(b)).concat(more);
  const preset = (span) => el("button", {
    type: "button", "aria-current": isPreset && span === chart.span ? "true" : null,
    onclick: () => go({ ...chart, span, hasSpan: true, from: "", to: "" }),
  }, span);
  const shift = (text, label, direction) => {
    const onclick = () => go(shifted(chart, direction));
    const disabled = isOpen(chart) || shiftedPeriods(chart, direction) === null;
    return el("button", { type: "button", "aria-label": label, title: label, disabled, onclick }, text);
  };
  return el("div", { class: "times" },
    el("div", { class: "tabs", role: "group", "aria-label": "Time range" },
      shift("‹", "Earlier", -1), presets.map(preset), shift("›", "Later", 1)),
    el("div", { class: "periods" }, calendarSelect(chart, go), comparison),
    end(chart, "from", "From", go), end(chart, "to", "To", go), extra,
    canRefresh(chart) && select(chart, "refresh", "Refresh", refreshChoices(chart), go));
}

// shifted moves calendar periods by their whole length, also typed ones, and other ranges by half of it.
function shifted(chart, direction) {
  const periods = shiftedPeriods(chart, direction);
  if (periods) return { ...chart, ...periods };
  const { from, to } = range(chart);
  for (const window of ["1y", "1mo", "1w", "1d"]) {
    const { start, end: after } = windowAt(from, window);
    if (start !== from || after !== to + 1) continue;
    const next = windowAt(direction < 0 ? from - 1 : after, window);
    return { ...chart, from: iso(next.start), to: iso(next.end - 1) };
  }
  const by = direction * (to - from) / 2;
  return zoomed(chart, from + by, to + by);
}

function calendarSelect(chart, go) {
  const onchange = ({ target }) => go({ ...chart, ...calendarRanges.get(target.value) });
  const name = calendarNameOf(chart);
  return el("select", { name: "period", "aria-label": "Calendar period", class: name && "chosen", onchange },
    el("option", { value: "", hidden: true }, "Calendar"), options([...calendarRanges.keys()], name));
}

// comparisonSelect chooses the parameter compare. first are the choices before the periods.
export function comparisonSelect(value, choose, first = [["", value === "" ? "Compare" : "No comparison"]]) {
  const periods = [...comparisons].map(([key, label]) => [key, `Compare with ${label}`]);
  return el("select", {
    name: "compare", "aria-label": "Compare with", class: comparisons.has(value) && "chosen",
    onchange: ({ target }) => choose(target.value),
  }, options([...first, ...periods], value));
}

// refreshChoices includes the interval of a link or a saved panel.
const refreshChoices = ({ refresh }) => [["", "off"], ...new Set(["5s", "15s", "1m", "5m", refresh || "1m"])];

// canRefresh reports whether the end of the time range moves, as during an incident with a fixed start.
export const canRefresh = ({ to }) => moves({ from: "", to });

// zoomed returns the chart for a fixed time range in whole seconds, which are short enough to read and edit.
export function zoomed(chart, from, to) {
  return fixed(chart, Math.floor(from / 1000) * 1000, Math.ceil(to / 1000) * 1000);
}

// times returns the time range with the other fields that the queries of a chart share.
export function times(chart, go) {
  const widths = new Set([...windows, ...(queries(chart).some(hasWindows) ? Object.keys(calendar) : [])]);
  const onchange = ({ target }) => go({ ...chart, ...looks[target.value] });
  const look = el("select", { name: "look", onchange }, options(Object.keys(looks), lookOf(chart)));
  return timeRange(chart, go, {
    comparison: canCompare(chart) && comparisonSelect(chart.compare, (compare) => go({ ...chart, compare })),
    extra: [
      select(chart, "window", "Window", [["auto", automaticWindow(chart)], ...widths], go),
      chart.view === "" && el("label", {}, "Style", look),
    ],
  });
}

// automaticWindow returns the label of the choice "auto".
export const automaticWindow = (chart) => `auto (${windowOf({ ...chart, window: "auto" })})`;

function select(chart, name, label, choices, go) {
  const onchange = ({ target }) => go({ ...chart, [name]: target.value });
  return el("label", {}, label, el("select", { name, onchange }, options(choices, chart[name])));
}

// end is the field for the start or the end of the time range. The other one moves along when they would cross; with a
// start such as -3d it becomes now.
function end(chart, name, label, go) {
  const { from, to } = range(chart);
  const at = { from, to }[name];
  const usual = (chart.span === "all" ? { from: "oldest", to: "newest" } : { from: `-${chart.span}`, to: "now" })[name];
  const shown = chart[name] === "" ? usual : isMoving(chart[name]) ? chart[name] : writeMoment(at, name === "to");
  const change = ({ target: input }) => {
    const text = input.value.trim();
    const ms = readMoment(text, now(), name === "to");
    const isValid = text === "" || text === usual || Number.isFinite(ms);
    input.setCustomValidity(isValid ? "" : "Write 2026-12-22, 2026-12-22 10:30, -3d, -1mo, today, now-1M/M, or now");
    if (!input.reportValidity()) return;
    go(withEnd(chart, name, text === usual ? "" : text, ms));
  };
  return el("label", {}, label, el("input", {
    name, value: shown, size: Math.max(10, shown.length), title: !isOpen(chart) && moment(at), onchange: change,
    autocomplete: "off", spellcheck: "false",
  }));
}

function withEnd(chart, name, text, ms) {
  const { from, to } = range(chart);
  const next = { ...chart, [name]: text === "" || isMoving(text) ? text : iso(ms), window: "auto" };
  const isPreset = name === "from" && text.startsWith("-") && spans.includes(text.slice(1)) && chart.to === "";
  if (isPreset) return { ...next, span: text.slice(1), hasSpan: true, from: "" };
  const ends = range(next);
  if (ends.from < ends.to) return next;
  if (name === "from" && isMoving(text)) return { ...next, to: chart.span === "all" ? "now" : "" };
  return name === "from" ? { ...next, to: iso(ms + to - from) } : { ...next, from: iso(ms - to + from) };
}
