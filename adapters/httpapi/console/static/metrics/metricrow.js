// A row of the list of metrics: what the metric is, its newest value and a sparkline.

import { now, request, url } from "../base/api.js";
import { count, duration, tags } from "../base/format.js";
import { unitOfName, withUnit } from "../base/unit.js";
import { iso } from "../query/query.js";
import { el, every } from "../widgets/dom.js";
import { sparkline } from "../chart/sparkline.js";
import { cardinalityAddress, chartAddress } from "./cardinality.js";

export const sparklineHours = 6;
const sparklineSeriesMax = 10_000; // a glance at the list must not read the samples of millions of series
const refresh = 10; // seconds
const settle = 200; // milliseconds for which rows are shown before they are filled, so that typing sends no requests

// metricRow links to the metric's chart, and to its cardinality with label selected.
export function metricRow({ name, type, help, series }, label) {
  const cells = {
    newest: el("td"),
    age: el("td", { class: "wide" }),
    picture: el("canvas", { class: "spark", "aria-hidden": "true" }),
  };
  const parts = name.split(/(?<=[_:.])/).flatMap((part) => [part, el("wbr")]);
  const href = cardinalityAddress({ metric: name, label, ended: series === 0 });
  const element = el("tr", {},
    el("th", { scope: "row" }, el("a", { href: chartAddress(name, type), title: name }, parts),
      help !== "" && el("p", { class: "soft", title: help }, help)),
    el("td", { class: "soft wide" }, type),
    el("td", {}, el("a", { href, title: `Cardinality of ${name}` }, series === null ? "?" : count(series))),
    cells.newest, cells.age, el("td", { class: "wide" }, cells.picture));
  return { name, series, element, cells };
}

// fillRows draws the sparklines, and keeps the values up to date until signal ends. Failures are shown in note.
export function fillRows(rows, signal, note) {
  const fail = (failure) => {
    if (!signal.aborted) note.textContent = failure.message;
  };
  setTimeout(() => {
    if (signal.aborted) return;
    let isDrawn = false;
    every(refresh, signal, async () => {
      const hasNumbers = await Promise.all(rows.map((row) => showNewest(row, signal)));
      if (isDrawn || signal.aborted) return;
      isDrawn = true;
      // A metric of native histograms would fail the request for all.
      const drawn = rows.filter((row, i) =>
        hasNumbers[i] && row.series <= sparklineSeriesMax && row.cells.picture.clientWidth > 0);
      if (drawn.length > 0) drawSparklines(drawn, signal).catch(fail);
    });
  }, settle);
}

// drawSparklines sends one request, which takes as many metrics as a page has.
async function drawSparklines(rows, signal) {
  const from = iso(Math.floor(now() / 600e3) * 600e3 - sparklineHours * 3600e3);
  const path = url("/aggregate", [...rows.map((row) => ["metric", row.name]),
    ["agg", "avg"], ["window", "10m"], ["fill", "null"], ["from", from], ["to", iso(now())]]);
  const response = await request(path, { signal });
  (response.results ?? [response]).forEach((result, i) => {
    const values = result.windows.map((w) => w.aggregations.avg);
    if (values.some((v) => v !== null)) sparkline(rows[i].cells.picture, values);
  });
}

// showNewest returns false if the metric has no number.
async function showNewest({ name, cells }, signal) {
  try {
    const sample = await request(`/metrics/${encodeURIComponent(name)}`, { signal });
    cells.newest.textContent = withUnit(sample.value, unitOfName(name));
    cells.newest.title = tags(sample.tags);
    cells.age.textContent = duration(Math.max(0, now() - Date.parse(sample.timestamp)));
    return true;
  } catch (failure) {
    cells.newest.textContent = failure.status === 404 ? "–" : "unavailable";
    cells.newest.title = failure.message;
    cells.age.textContent = "";
    return failure.status !== 404;
  }
}
