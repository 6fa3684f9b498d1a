// The form of the Explore page. Each change produces another URL, which go() opens.

import { unitChoices } from "../base/unit.js";
import { afterEdit } from "../query/fit.js";
import { groupedFunctions, isTimeWeighted, newFunction } from "../query/functions.js";
import { languages } from "../query/languages.js";
import { lookAfterEdit } from "../query/look.js";
import {
  address, another, functionFor, functions, hasInput, inWords, parseFilter, queries, queriesMax, together,
} from "../query/query.js";
import { reducerOf } from "../query/reduce.js";
import { endedOfChart, endedOfQuery } from "../query/settings.js";
import { asForm } from "../query/spacing.js";
import { translatedView, translation } from "../query/translate.js";
import { complete } from "../widgets/complete.js";
import { el, field, options } from "../widgets/dom.js";
import { promqlEditor } from "../widgets/editor.js";
import { holdQuestion, withHolds } from "../widgets/hold.js";
import { patch } from "../widgets/inplace.js";
import { automaticWindow, times } from "../widgets/times.js";
import { optionFields, optionsButton } from "./chartoptions.js";

const editors = {
  promql: { create: promqlEditor, label: "Expression", runKey: "Enter" },
  sql: { create: sqlEditor, label: "Statement, with $from, $to, $window and $bucket", runKey: "Ctrl+Enter" },
};

// form returns the fields for the queries of a chart, with suggestions for them. Fields that are rarely needed appear
// only while the button Options is pressed, which disclosure.expanded remembers.
export function form(chart, { suggestions, go, disclosure }) {
  const all = queries(chart);
  const rows = all.map((_, i) => {
    const remove = all.length > 1 && (() => go(together(all.toSpliced(i, 1))));
    const edit = (next) => {
      const edited = all.with(i, { ...next, ...endedOfQuery(all[i], next) });
      const look = lookAfterEdit(all.filter(hasInput), edited.filter(hasInput));
      go({ ...afterEdit(chart, together(edited)), ...endedOfChart(all, edited), ...look });
    };
    return row(chart, i, { suggestions, go: edit, remove });
  });
  const addQuery = () => {
    disclosure.unfolded = true;
    go(together([...all, another(chart)]));
  };
  const add = all.length < queriesMax && all.every(hasInput) && el("button", {
    type: "button", class: "quiet more", onclick: addQuery,
  }, "Add a query");
  const buttons = el("div", { class: "buttons" }, add, optionsButton(chart, disclosure));
  if (all.length === 1) rows[0].append(buttons);
  return el("form", { class: "query-form", onsubmit: (e) => e.preventDefault() },
    times(chart, go), all.length === 1 ? rows : [folded(chart, rows, disclosure), buttons], optionFields(chart, go));
}

// folded keeps several queries from pushing their chart off the screen, until somebody wants to edit them.
function folded(chart, rows, disclosure) {
  disclosure.unfolded ||= !queries(chart).every(hasInput);
  const onclick = () => {
    disclosure.unfolded = !disclosure.unfolded;
  };
  return el("details", { class: "queries", open: disclosure.unfolded },
    el("summary", { onclick }, el("strong", {}, `${rows.length} queries`), el("span", {}, inWords(chart))), rows);
}

// updateForm shows the automatic window, and translations that use it, without touching what is being typed. all has
// the queries with their spacing.
export function updateForm(root, all) {
  root.querySelector('[name="window"] [value="auto"]')?.replaceChildren(automaticWindow(all[0]));
  root.querySelectorAll("[data-part] > .tabs").forEach((tabs, i) => patch(tabs, languageTabs(all, i)));
}

// Names are unique in the page, so those of later queries have a number.
const nameIn = (i) => (text) => (i === 0 ? text : `${text}-${i + 1}`);

// row holds the fields of the chart's query i. go opens the chart with another query in its place.
function row(chart, i, { suggestions, go, remove }) {
  const query = queries(chart)[i];
  const name = nameIn(i);
  const unit = el("select", { name: name("unit"), onchange: (e) => go({ ...query, unit: e.target.value }) },
    options([["", "auto"], ...unitChoices], query.unit));
  const isForm = query.mode === "form";
  return el("div", { class: "parts", role: "group", "aria-label": `Query ${i + 1}`, "data-part": i },
    el("div", { class: "tabs", role: "group", "aria-label": "Query language" }, languageTabs(queries(chart), i)),
    isForm ? choice(query, suggestions, go, name) : text(query, suggestions, go, name),
    part("unit", "Unit", unit),
    remove && el("button", {
      type: "button", class: "quiet remove", onclick: remove, "aria-label": `Remove query ${i + 1}`,
      title: "Remove this query",
    }, "×"),
    isForm && about(query.metric, suggestions),
    isForm && query.filters.length > 0 && chips(query, go),
    settingChips(query, go));
}

function languageTabs(all, i) {
  const tab = ([mode, { label }]) => el("a", {
    href: address(inMode(all, i, mode)), "aria-current": mode === all[i].mode ? "true" : null,
  }, label);
  return Object.entries(languages).map(tab);
}

// inMode returns the chart with its query i in another language, which starts from the form's query unless that editor
// has the user's own text.
function inMode(all, i, mode) {
  const query = all[i];
  const before = translatedView(query) === undefined ? query : { ...query, mode: "form", [query.mode]: "" };
  const next = { ...before, mode };
  const translates = !hasInput(next) && query.metric !== "";
  const origin = translates ? asForm(next) : next;
  const switched = { ...next, ...endedOfQuery(before, origin) };
  if (translates) switched[mode] = translation(query, mode);
  return { ...together(all.with(i, switched)), ...endedOfChart(all.with(i, before), all.with(i, origin)) };
}

function choice(query, suggestions, open, called) {
  const go = (next) => open({ ...next, promql: "", sql: "" }); // the editors start from the new query
  const change = (name) => (event) => go({ ...query, [name]: event.target.value.trim() });
  const text = (name, properties, suggest) =>
    complete(el("input", { name: called(name), value: query[name], onchange: change(name), ...properties }), suggest);
  const usualFunction = (metric) => functionFor(metric, suggestions.typeOf(metric));
  const choose = ({ target: { value } }) => {
    const metric = value.trim();
    const usual = [usualFunction(query.metric), functionFor(query.metric)];
    const isUsual = [...usual, ...usual.map((agg) => groupedFunctions.get(agg)), "avg"].includes(query.agg) ||
      query.agg.startsWith("series_p");
    go({ ...query, metric, ...newFunction(isUsual ? usualFunction(metric) : query.agg) });
  };
  const filter = el("input", {
    name: called("filter"), placeholder: "tag=value", onchange: (e) => addFilter(e.target, query, go),
  });
  const onchange = ({ target: { value } }) =>
    go({ ...query, ...newFunction(value), by: groupedFunctions.has(value) ? "" : query.by });
  const agg = el("select", { name: called("agg"), onchange }, options(functions, query.agg));
  const hold = el("input", {
    name: called("hold"), value: query.hold, onchange: change("hold"), placeholder: "not set",
  });
  return [
    part("metric", "Metric", text("metric", { placeholder: "metric", onchange: choose }, suggestions.metrics())),
    part("function", "Function", agg),
    isTimeWeighted(query) && part("hold", "Hold", withHolds(hold)),
    part("by", "By", text("by", { placeholder: "by tag" }, suggestions.groups(query.metric))),
    part("where", "Where", complete(filter, suggestions.filters(query.metric))),
    isTimeWeighted(query) && query.hold === "" && holdQuestion(hold),
  ];
}

// about is the line with the type and the help text of a metric.
function about(metric, suggestions) {
  const line = el("p", { class: "soft about-metric" });
  suggestions.loadMetadata().then(() => {
    const text = suggestions.describe(metric);
    if (text !== "") line.append(el("span", { title: text }, text));
  });
  return line;
}

// chips are the filters, each of which a click removes.
function chips(query, go) {
  const remove = (filter) => go({ ...query, promql: "", sql: "", filters: query.filters.filter((f) => f !== filter) });
  return el("div", { class: "chips" }, query.filters.map((filter) =>
    el("button", { type: "button", onclick: () => remove(filter), "aria-label": `Remove ${filter}` }, filter, " ×")));
}

// The settings of an imported query that change its values or their texts, and have no field.
const settingLabels = {
  mappings: () => "value mappings",
  reduce: (query) => reducerOf(query) && `${reducerOf(query).label || "last value"} of the time range`,
  step: ({ step }) => `minimum step ${step}`,
  mirror: () => "below the axis",
  unstacked: () => "not stacked",
};

function settingChips(query, go) {
  const buttons = Object.entries(settingLabels).map(([name, labelOf]) => {
    const label = query[name] !== "" && labelOf(query);
    const onclick = () => go({ ...query, [name]: "" });
    return label && el("button", { type: "button", onclick, "aria-label": `Remove the setting ${label}` }, label, " ×");
  });
  return buttons.some(Boolean) && el("div", { class: "chips" }, buttons);
}

function part(kind, label, control) {
  const labelled = field(label, control);
  labelled.classList.add(kind);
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

// text is the editor for PromQL or SQL. The query runs when the field loses the focus, on Enter in PromQL, and on
// Ctrl+Enter in SQL, where Enter starts a new line.
function text(query, suggestions, go, called) {
  const { mode } = query;
  const run = () => go({ ...query, [mode]: input.value.trim() });
  const { create, label, runKey } = editors[mode];
  const editor = create({ name: called(mode), value: query[mode], suggestions, onRun: run });
  const input = editor.querySelector("textarea");
  const initial = input.value.trim(); // with the line breaks of a textarea
  input.addEventListener("blur", () => {
    const windowLeft = document.activeElement === input; // to copy the rest of the query, perhaps
    if (!windowLeft && input.value.trim() !== initial) run();
  });
  return [
    part("expression", label, editor),
    el("button", { type: "button", class: "run", onclick: run, title: runKey }, "Run"),
  ];
}

function sqlEditor({ name, value, suggestions, onRun }) {
  const placeholder = "SELECT time, value FROM cpu_usage WHERE time BETWEEN $from AND $to";
  const editor = complete(el("textarea", { name, placeholder, rows: 5, class: "sql" }, value), suggestions.sql());
  editor.addEventListener("keydown", (event) => {
    if (event.key === "Enter" && !event.defaultPrevented && (event.ctrlKey || event.metaKey)) onRun();
  });
  return editor;
}
