// The Metrics page: every metric with its latest value, its age and a sparkline, and the metrics and tags with the
// highest cardinality.

import { now, request, url } from "./api.js";
import { el, every } from "./dom.js";
import { duration, number, tags } from "./format.js";
import { address, functionFor, iso, read } from "./query.js";
import { sparkline } from "./sparkline.js";

const batchMax = 20; // metrics in one request: the most that /aggregate takes
const hours = 6;
const refresh = 10; // seconds
const topShown = 8;

export async function metrics(main, query, signal) {
  const body = el("tbody");
  const search = el("input", { type: "search", class: "find", placeholder: "Find a metric", "aria-label": "Find a metric" });
  const note = el("p", { class: "note", role: "status" }, "…");
  const aside = el("aside");
  const heads = [["Metric"], ["Series", "wide"], ["Newest"], ["Age"], [`Last ${hours} h`], ["Of", "wide"]];
  main.append(el("div", { class: "row apart" }, el("h1", {}, "Metrics"), note),
    el("div", { class: "beside" }, el("section", {}, search,
      el("table", { class: "catalog" }, el("thead", {}, el("tr", {}, heads.map(([label, kind]) => el("th", { scope: "col", class: kind }, label)))), body)), aside));
  try {
    const [list, top, keys] = await Promise.all([
      request("/series?list=metrics&limit=10000", { signal }), request("/series/top?by=metric&limit=1000", { signal }),
      request(url("/series/top", [["by", "tag"], ["limit", 2 * topShown]]), { signal })]);
    if (list.metrics.length === 0) {
      note.textContent = "";
      main.lastChild.replaceWith(el("p", {}, "There is none yet. ", el("a", { href: "#/explore" }, "Explore"), " shows how to write a first sample."));
      return;
    }
    const counts = new Map(top.metrics.map((row) => [row.metric_name, row.series]));
    const rows = list.metrics.map((name) => metricRow(name, counts.get(name)));
    const filter = () => {
      const shown = rows.filter((row) => row.name.toLowerCase().includes(search.value.trim().toLowerCase()));
      body.replaceChildren(...shown.map((row) => row.element));
      const series = shown.reduce((sum, row) => sum + (counts.get(row.name) ?? 0), 0);
      note.textContent = `${shown.length} of ${rows.length} metrics${list.truncated ? ", and more" : ""} · ${number(series)} series`;
    };
    search.addEventListener("input", filter);
    filter();
    fillWhileSeen(rows, signal, note);
    aside.append(
      bars("Most series", top.metrics.filter((row) => !isInternal(row.metric_name)).slice(0, topShown).map((row) => [row.metric_name, row.series])),
      bars("Tags with most values in one shard", keys.tags.filter((row) => !isInternal(row.tag)).slice(0, topShown).map((row) => [row.tag, row.values_per_shard])),
      el("p", { class: "soft" }, "A tag with a value for each user or request makes a series of each: it is what fills memory first."));
  } catch (failure) {
    if (!signal.aborted) note.textContent = failure.message;
  }
}

// isInternal finds what the server keeps for itself, as the state of rules.
const isInternal = (name) => /^__.*__$/.test(name);

// bars shows counts, the greatest first, as parts of the greatest.
function bars(title, rows) {
  const most = Math.max(1, ...rows.map(([, count]) => count));
  return el("section", {}, el("h2", {}, title), el("ul", { class: "bars" }, rows.map(([name, count]) =>
    el("li", {}, el("div", {}, el("span", { title: name }, name), number(count)), el("meter", { max: most, value: count, "aria-hidden": "true" })))));
}

function metricRow(name, series) {
  const cells = { newest: el("td"), age: el("td"), picture: el("canvas", { class: "spark", "aria-hidden": "true" }), of: el("td", { class: "soft wide" }) };
  const link = el("a", { href: address({ ...read(""), metric: name, agg: functionFor(name), span: `${hours}h` }), title: name }, name.split(/(?<=[_:.])/).flatMap((part) => [part, el("wbr")]));
  const element = el("tr", {}, el("th", { scope: "row" }, link), el("td", { class: "wide" }, number(series)), cells.newest, cells.age, el("td", {}, cells.picture), cells.of);
  return { name, element, cells };
}

// fillWhileSeen keeps the values of the rows on the screen up to date, many with one request.
function fillWhileSeen(rows, signal, note) {
  const byElement = new Map(rows.map((row) => [row.element, row]));
  const seen = new Set();
  const waiting = new Set();
  let working = false;
  const work = async () => {
    if (working) return;
    working = true;
    while (waiting.size > 0 && !signal.aborted) {
      const next = [...waiting].slice(0, batchMax);
      next.forEach((row) => waiting.delete(row));
      try {
        await Promise.all([pictures(next, signal), newest(next, signal)]);
      } catch (failure) {
        if (!signal.aborted) note.textContent = failure.message;
      }
    }
    working = false;
  };
  const observer = new IntersectionObserver((entries) => {
    for (const { target, isIntersecting } of entries) {
      const row = byElement.get(target);
      if (isIntersecting) [seen, waiting].forEach((rows) => rows.add(row));
      else seen.delete(row);
    }
    work();
  });
  every(refresh, signal, () => {
    seen.forEach((row) => waiting.add(row));
    return work();
  });
  rows.forEach((row) => observer.observe(row.element));
  signal.addEventListener("abort", () => observer.disconnect());
}

async function pictures(rows, signal) {
  const from = iso(Math.floor(now() / 600e3) * 600e3 - hours * 3600e3);
  const path = url("/aggregate", [...rows.map((row) => ["metric", row.name]), ["agg", "avg"], ["window", "10m"], ["fill", "null"], ["from", from], ["to", iso(now())]]);
  const response = await request(path, { signal });
  (response.results ?? [response]).forEach((result, i) => {
    const values = result.windows.map((w) => w.aggregations.avg);
    if (values.some((v) => v !== null)) sparkline(rows[i].cells.picture, values);
  });
}

function newest(rows, signal) {
  return Promise.all(rows.map(async ({ name, cells }) => {
    const sample = await request(`/metrics/${encodeURIComponent(name)}`, { signal });
    cells.newest.textContent = number(sample.value);
    cells.age.textContent = duration(Math.max(0, now() - Date.parse(sample.timestamp)));
    cells.of.textContent = cells.of.title = tags(sample.tags);
  }));
}
