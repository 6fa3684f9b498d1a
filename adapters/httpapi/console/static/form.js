// The form of the Explore page. Each change produces another URL, which go() opens.

import { complete } from "./complete.js";
import { el, field, options } from "./dom.js";
import { another, functionFor, functions, hasInput, parseFilter, queries, queriesMax, together } from "./query.js";
import { helpFor } from "./promql.js";
import { link, times } from "./times.js";
import { promqlOf, sqlOf } from "./translate.js";
import { unitChoices } from "./unit.js";

const modes = { form: "Form", promql: "PromQL", sql: "SQL" };

// form returns the fields for the queries of a chart, with suggestions for them.
export function form(chart, suggestions, go) {
  const all = queries(chart);
  const rows = all.map((query, i) => {
    const place = (next) => together(all.with(i, next));
    return row(query, { i, place, suggestions, go: (next) => go(place(next)), remove: all.length > 1 && (() => go(together(all.toSpliced(i, 1)))) });
  });
  const more = all.length < queriesMax && all.every(hasInput);
  const add = more && el("button", { type: "button", class: "quiet more", onclick: () => go(together([...all, another(chart)])) }, "Add a query");
  if (more && all.length === 1) rows[0].append(add);
  return el("form", { class: "query-form", onsubmit: (e) => e.preventDefault() }, times(chart, go), rows, all.length > 1 && add);
}

// row holds the fields of one query. place(query) is the chart with another one in its place.
function row(query, { i, place, suggestions, go, remove }) {
  const name = (text) => (i === 0 ? text : `${text}-${i + 1}`); // names are unique in the page
  const unit = el("select", { name: name("unit"), onchange: (e) => go({ ...query, unit: e.target.value }) },
    options([["", "auto"], ...unitChoices], query.unit));
  return el("div", { class: "parts", role: "group", "aria-label": `Query ${i + 1}`, "data-part": i },
    el("div", { class: "tabs", role: "group", "aria-label": "Query language" }, Object.entries(modes).map(([mode, label]) => link(place(inMode(query, mode)), label, mode === query.mode))),
    query.mode === "form" ? choice(query, suggestions, go, name) : text(query, suggestions, go, name),
    part("unit", "Unit", unit),
    remove && el("button", { type: "button", class: "quiet", onclick: remove, "aria-label": `Remove query ${i + 1}`, title: "Remove this query" }, "×"),
    query.mode === "form" && query.filters.length > 0 && chips(query, go));
}

// inMode switches the query language, starting from the form's query unless that editor already has content.
function inMode(query, mode) {
  if (mode === "form" || query[mode] !== "") return { ...query, mode };
  return { ...query, mode, [mode]: mode === "sql" ? sqlOf(query) : promqlOf(query) };
}

function choice(query, suggestions, open, called) {
  const go = (next) => open({ ...next, promql: "", sql: "" }); // the editors start from the new query
  const change = (name) => (event) => go({ ...query, [name]: event.target.value.trim() });
  const text = (name, properties, suggest) => complete(el("input", { name: called(name), value: query[name], onchange: change(name), ...properties }), suggest);
  const choose = ({ target: { value } }) => {
    const metric = value.trim();
    go({ ...query, metric, agg: query.agg === functionFor(query.metric) ? functionFor(metric) : query.agg });
  };
  return [
    part("metric", "Metric", text("metric", { onchange: choose }, suggestions.metrics())),
    part("", "Function", el("select", { name: called("agg"), onchange: change("agg") }, options(functions, query.agg))),
    part("by", "By", text("by", { placeholder: "by tag" }, suggestions.groups(query.metric))),
    part("where", "Where", complete(el("input", { name: called("filter"), placeholder: "tag=value", onchange: (e) => addFilter(e.target, query, go) }), suggestions.filters(query.metric))),
  ];
}

// chips are the filters, each of which a click removes.
function chips(query, go) {
  const remove = (filter) => go({ ...query, promql: "", sql: "", filters: query.filters.filter((f) => f !== filter) });
  return el("div", { class: "chips" }, query.filters.map((filter) =>
    el("button", { type: "button", onclick: () => remove(filter), "aria-label": `Remove ${filter}` }, filter, " ×")));
}

function part(kind, label, control) {
  const labelled = field(label, control);
  if (kind !== "") labelled.classList.add(kind);
  return labelled;
}

// addFilter waits for the rest while only the tag is there.
function addFilter(input, query, go) {
  const filter = parseFilter(input.value);
  input.setCustomValidity(filter !== null || input.value === "" ? "" : "Write host=web-1, host!=web-1 or host=~web-.*");
  if (filter === null) input.reportValidity();
  else if (filter.value !== "") go({ ...query, filters: [...query.filters, input.value.trim()] });
  else input.dispatchEvent(new Event("input"));
}

const examples = { promql: "sum by (host) (rate(requests_total[5m]))", sql: "SELECT time, value FROM cpu_usage WHERE time BETWEEN $from AND $to" };

// text is the editor for PromQL or SQL. The query runs when the field loses the focus, on Enter in PromQL, and on
// Ctrl+Enter in SQL, where Enter starts a new line.
function text(query, suggestions, go, called) {
  const { mode } = query;
  const properties = { name: called(mode), placeholder: examples[mode] };
  const input = mode === "sql" ? el("textarea", { ...properties, rows: 5 }, query.sql) : el("input", { ...properties, value: query.promql });
  const run = () => go({ ...query, [mode]: input.value.trim() });
  const completed = complete(input, mode === "sql" ? suggestions.sql() : suggestions.promql());
  // Choosing a word does not end the text.
  completed.addEventListener("keydown", (event) => event.key === "Enter" && !event.defaultPrevented && (mode === "promql" || event.ctrlKey || event.metaKey) && run());
  completed.addEventListener("focusout", () => input.value.trim() !== query[mode] && run());
  const hint = el("output", { class: "soft hint" });
  const explain = () => { hint.textContent = mode === "promql" ? helpFor(input.value.slice(0, input.selectionEnd)) : ""; };
  for (const event of ["input", "keyup", "click", "focus"]) input.addEventListener(event, explain);
  completed.append(hint);
  return [part("expression", mode === "sql" ? "Statement, with $from, $to and $window of above" : "Expression", completed),
    el("button", { type: "button", onclick: run, title: mode === "sql" ? "Ctrl + Enter" : "Enter" }, "Run")];
}
