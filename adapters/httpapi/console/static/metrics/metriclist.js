// The list of metrics, next to the metrics and labels with the highest cardinality.

import { readsSomeSeries, request, url } from "../base/api.js";
import { count, counted } from "../base/format.js";
import { bestFirst } from "../base/search.js";
import { fetchMetadata } from "../query/metadata.js";
import { el } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { pager } from "../widgets/pager.js";
import { bars, cardinalityAddress } from "./cardinality.js";
import { fillRows, metricRow, sparklineHours } from "./metricrow.js";

const listedMax = 100_000; // the most that a node lists
const valuesMax = 100_000; // the most values of a label that a node counts
const topShown = 8;

// isInternal finds what the server keeps for itself, such as the state of rules.
const isInternal = (name) => /^__.*__$/.test(name);

// metricList shows all metrics or, with the parameter label, those that have the label.
export async function metricList(main, parameters, signal) {
  const label = parameters.get("label") || null;
  const note = el("p", { class: "note", role: "status" }, "…");
  const problems = el("div", { class: "problem", role: "status" });
  main.append(el("div", { class: "row apart" }, el("h1", {}, "Metrics"), note), problems);
  // The list is of use without these parts: a token that may read only some series gets no counts.
  const optional = (what, promise) => promise.catch((failure) => {
    problems.append(el("p", {}, `${what} are missing: ${failure.message}`));
    return null;
  });
  const having = label === null ? [] : [[`match.${label}`, ".+"]];
  let list, top, describe;
  try {
    [list, top, describe] = await Promise.all([
      request(url("/series", [["list", "metrics"], ["limit", listedMax], ...having]), { signal }),
      readsSomeSeries() ? null :
        optional("The numbers of series", request(`/series/top?limit=${listedMax}`, { signal })),
      optional("Types and help texts", fetchMetadata(signal))]);
  } catch (failure) {
    note.textContent = "";
    problems.replaceWith(el("p", { class: "problem", role: "alert" }, reasonOf(failure)));
    return;
  }
  if (signal.aborted) return;
  if (list.metrics.length === 0 && label === null) {
    note.textContent = "";
    main.append(el("p", {}, "There is none yet. ", !readsSomeSeries() &&
      [el("a", { href: "#/explore" }, "Explore"), " shows how to write a first sample."]));
    return;
  }
  const series = new Map(top?.metrics.map((row) => [row.metric_name, row.series]));
  const all = list.metrics.map((name) => {
    const { type, help } = describe?.(name) ?? { type: "", help: "" };
    const active = series.get(name) ?? (top?.exact ? 0 : null);
    return { name, type, help, series: active, words: `${name} ${help}`.toLowerCase() };
  });
  const summarize = (found) => {
    const active = found.reduce((sum, metric) => sum + metric.series, 0);
    const metrics = `${count(found.length)} of ${counted(all.length, "metric", !list.truncated)}`;
    note.textContent = top === null ? metrics : `${metrics} · ${counted(active, "active series", top.exact)}`;
  };
  main.append(el("div", { class: "beside" },
    catalog(all, { parameters, label, summarize }, signal), top !== null && rankings(top, label ?? "job", signal)));
}

// catalog is the table with its search field. The search, the order and the page are kept in the address.
function catalog(all, { parameters, label, summarize }, signal) {
  let sort = parameters.get("sort") === "series" ? "series" : "";
  let leave = new AbortController();
  const body = el("tbody");
  const note = el("p", { class: "note", role: "status" });
  const search = el("input", {
    type: "search", class: "find", placeholder: "Search names and help texts", "aria-label": "Search metrics",
    value: parameters.get("find"), oninput: () => filter(),
  });
  const pages = pager((metrics, page) => {
    const state = [["label", label], ["find", search.value], ["sort", sort], ["page", page === 0 ? "" : page + 1]];
    history.replaceState(null, "", url("#/metrics", state));
    const rows = metrics.map((metric) => metricRow(metric, label));
    body.replaceChildren(...rows.map((row) => row.element));
    note.textContent = rows.length === 0 ? "No metric matches." : "";
    leave.abort();
    leave = new AbortController();
    fillRows(rows, AbortSignal.any([signal, leave.signal]), note);
  });
  const sortBy = (order, text) => el("th", { scope: "col" }, el("button", {
    type: "button", class: "plain", title: `Sort by ${order || "name"}`,
    onclick() {
      sort = order;
      filter();
    },
  }, text));
  const [byName, bySeries] = [sortBy("", "Metric"), sortBy("series", "Series")];
  function filter(page = 0) {
    const words = search.value.toLowerCase().split(/\s+/);
    const found = all.filter((metric) => words.every((word) => metric.words.includes(word)));
    if (sort === "series") found.sort((a, b) => b.series - a.series);
    byName.ariaSort = sort === "" ? "ascending" : null;
    bySeries.ariaSort = sort === "series" ? "descending" : null;
    summarize(found);
    pages.show(sort === "" ? bestFirst(found, search.value, ({ name }) => name) : found, page);
  }
  filter((Number.parseInt(parameters.get("page"), 10) || 1) - 1);
  const head = (text, kind) => el("th", { scope: "col", class: kind }, text);
  return el("section", { class: "view" },
    el("div", { class: "row wrap" }, search,
      label !== null && el("p", { class: "note" }, "With the label ", el("code", {}, label), " · ",
        el("a", { href: "#/metrics" }, "Show all"))),
    el("table", { class: "catalog" },
      el("thead", {}, el("tr", {}, byName, head("Type", "wide"), bySeries, head("Newest value"), head("Age", "wide"),
        head(`Last ${sparklineHours} h`, "wide"))),
      body),
    note, pages.element);
}

function rankings(top, label, signal) {
  const largest = el("div", { class: "note" }, "…");
  request(url("/series/top", [["by", "value"], ["key", label], ["limit", topShown]]), { signal }).then(
    ({ values, exact }) => (values.length === 0 ? largest.replaceChildren("No active series has this label.")
      : largest.replaceWith(bars(values.map(({ value, series }) => ({ name: value, value: series, exact }))))),
    (failure) => largest.replaceChildren(reasonOf(failure)));
  const labels = el("div", { class: "note" }, "…");
  request(`/api/v1/status/tsdb?limit=${2 * topShown}`, { signal }).then(
    ({ data }) => labels.replaceWith(topBars(data.labelValueCountByLabelName.map(({ name, value }) =>
      ({ name, value, exact: value < valuesMax, href: url("#/metrics", [["label", name], ["sort", "series"]]) })))),
    (failure) => labels.replaceChildren(reasonOf(failure)));
  const metrics = top.metrics.slice(0, 2 * topShown).map(({ metric_name: name, series }) =>
    ({ name, value: series, exact: top.exact, href: cardinalityAddress({ metric: name }) }));
  return el("aside", {},
    el("h2", {}, "Most series"), topBars(metrics),
    el("h2", {}, "Labels with the most values"), labels,
    el("h2", {}, `Series by ${label}`), largest,
    el("p", { class: "soft" }, "These count active series. A label with a value for each user or request creates " +
      "a series for each, and is what fills memory first."));
}

const topBars = (rows) => bars(rows.filter(({ name }) => !isInternal(name)).slice(0, topShown));
