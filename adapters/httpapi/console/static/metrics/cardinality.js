// The cardinality of one metric: its labels by their number of values, and the values of one of them.

import { request, url } from "../base/api.js";
import { count } from "../base/format.js";
import { fetchMetadata } from "../query/metadata.js";
import { address, functionFor, newFunction, read } from "../query/query.js";
import { el, facts, keepFocus } from "../widgets/dom.js";
import { reasonOf } from "../widgets/failure.js";
import { confirmDeletion } from "./deletion.js";
import { labelValues } from "./labelvalues.js";

const labelsMax = 256; // the most that a node counts

// cardinalityAddress leads to a metric's labels. With ended, they include those of ended series.
export function cardinalityAddress({ metric, label, ended }) {
  return url("#/metrics", [["metric", metric], ["label", label], ["ended", ended ? "true" : ""]]);
}

export function chartAddress(metric, type) {
  return address({ ...read(""), zone: "", metric, ...newFunction(functionFor(metric, type)) });
}

// bars shows links with counts, which are in descending order, as parts of the greatest.
export function bars(rows) {
  return el("ul", { class: "bars" }, rows.map(({ name, href, value, exact, current = false }) => el("li", {},
    el("div", {}, el("a", { href, title: name, "aria-current": current && "true" }, name), count(value, exact)),
    el("meter", { max: rows[0].value, value, "aria-hidden": "true" }))));
}

const viewOf = (parameters) => ({
  metric: parameters.get("metric"),
  label: parameters.get("label") || null,
  ended: parameters.get("ended") === "true",
});

// cardinality returns a function that shows other parameters if only their label differs, and reports whether it did.
export function cardinality(main, parameters, signal) {
  const view = viewOf(parameters);
  const { metric, ended } = view;
  const about = el("p", { class: "note about" });
  const outcome = el("div", { class: "view outcome", role: "status", tabindex: -1 });
  const body = el("div", { class: "view loose" });
  let counts = null;
  let loading = new AbortController();
  const remove = (label, value) => confirmDeletion({ metric, label, value }, signal, (...report) => {
    outcome.replaceChildren(...report);
    outcome.focus();
    load();
  });
  const draw = () => keepFocus(body, () => body.replaceChildren(...sections(view, counts, remove, signal)));
  async function load() {
    loading.abort();
    loading = new AbortController();
    const current = AbortSignal.any([signal, loading.signal]);
    counts = null;
    body.replaceChildren(el("p", { class: "note" }, "Counting…"));
    try {
      counts = await fetchCounts(view, current);
      draw();
    } catch (failure) {
      if (current.aborted) return;
      body.replaceChildren(el("p", { class: "problem", role: "alert" }, reasonOf(failure)));
    }
  }
  main.append(
    el("div", { class: "row apart" },
      el("div", { class: "subject" }, el("a", { href: "#/metrics" }, "All metrics"), el("h1", {}, metric)),
      el("div", { class: "row" }, el("a", { href: chartAddress(metric) }, "Show in Explore"),
        el("button", { type: "button", class: "quiet needs-admin", onclick: () => remove(null, null) },
          "Delete the metric…")),
      about),
    outcome, body);
  fetchMetadata(signal, metric).then(
    (describe) => about.append(Object.values(describe(metric)).filter((text) => text !== "").join(" · ")),
    (failure) => about.append("The type and help text are missing. ", reasonOf(failure)));
  load();
  return (other) => {
    const next = viewOf(other);
    if (counts === null || next.metric !== metric || next.ended !== ended) return false;
    view.label = next.label;
    draw();
    body.querySelector(".label-values h2")?.scrollIntoView({ block: "nearest" }); // below the labels on a phone
    return true;
  };
}

async function fetchCounts({ metric, ended }, signal) {
  const get = (path, ...more) => request(url(path, [["metric", metric], ...more]), { signal });
  const [top, labels] = await Promise.all([
    get("/series/top"), get("/series/top", ["by", "tag"], ["ended", ended], ["limit", labelsMax])]);
  const active = top.metrics.find((row) => row.metric_name === metric)?.series ?? 0;
  const exists = active > 0 || (await get("/series", ["list", "metrics"])).metrics.length > 0;
  return { active, exists, labels: labels.tags, truncated: labels.truncated };
}

function sections(view, { active, exists, labels, truncated }, remove, signal) {
  if (!exists) return [el("p", {}, "This metric has no samples.")];
  const selected = view.label ?? labels[0]?.tag;
  const label = labels.find(({ tag }) => tag === selected);
  const tab = (text, ended) =>
    el("a", { href: cardinalityAddress({ ...view, ended }), "aria-current": ended === view.ended && "true" }, text);
  const series = view.ended ? "series" : "active series";
  const missing = selected === undefined ? `No ${series} has a label.` : `No ${series} has the label ${selected}.`;
  return [
    facts([["Active series", count(active)], ["Labels", count(labels.length, !truncated)]]),
    el("div", { class: "view" },
      el("div", { class: "tabs" }, tab("Active series", false), tab("Active and ended series", true)),
      el("p", { class: "soft" }, "A series ends when it has had no sample for some hours (SERIES_END_AFTER). It then " +
        "takes almost no memory, and its samples stay. A deletion removes active and ended series alike.")),
    el("div", { class: "labels-and-values" },
      labels.length > 0 && labelList(labels, selected, view),
      label ? labelValues(view, label, remove, signal) : el("p", { class: "note" }, missing)),
  ];
}

function labelList(labels, selected, view) {
  const rows = labels.map(({ tag, values, exact }) => ({
    name: tag, href: cardinalityAddress({ ...view, label: tag }), value: values, exact, current: tag === selected,
  }));
  return el("section", {}, el("h2", {}, "Labels by number of values"), bars(rows));
}
