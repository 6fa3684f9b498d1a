// The table of instant values: a row for each label set, a column for each label that differs and for each query.

import { moment, number, tags } from "../base/format.js";
import { inTable } from "../base/unit.js";
import { isoInZone } from "../base/zone.js";
import { el } from "../widgets/dom.js";
import { withLevel } from "../widgets/level.js";

const pageRows = 200;
const collator = new Intl.Collator(undefined, { numeric: true });

// instantTable shows rows of { labels, value, unit, level, query, time }, where query is an index into columns, the
// headings of the values, and only the samples of a range vector have a time. state keeps the order and the number of
// rows shown; pass the same object with each refresh.
export function instantTable(rows, { columns = [], state = {} } = {}) {
  if (rows.length === 0) return el("p", { class: "soft" }, "No series have a value at this time.");
  const records = join(rows);
  const { differing, shared } = splitLabels(records);
  if (!isRanked(rows)) records.sort(byLabels(differing));
  const fields = [...differing.map(labelField), ...timeFields(records), ...valueFields(rows, columns)];
  const table = sortableTable(records, fields, state);
  if (Object.keys(shared).length > 0) table.prepend(el("p", { class: "soft" }, `All rows: ${tags(shared)}`));
  return table;
}

// sortableTable shows records a page at a time, with a column for each field.
export function sortableTable(records, fields, state) {
  const heads = fields.map((field) => el("th", { scope: "col", class: field.numeric ? null : "text" },
    el("button", { type: "button", class: "plain", name: `sort ${field.id}`, title: field.title,
      onclick: () => sortBy(field) }, field.title)));
  const body = el("tbody");
  const more = el("button", { type: "button", class: "quiet", onclick: showMore });
  let sorted = records;

  function fill() {
    const by = fields.find(({ id }) => id === state.by);
    if (by !== undefined) sorted = records.toSorted(order(by, state.descending));
    const direction = state.descending ? "descending" : "ascending";
    heads.forEach((head, i) => head.setAttribute("aria-sort", fields[i] === by ? direction : "none"));
    body.replaceChildren();
    extend();
  }
  function extend() {
    const page = sorted.slice(body.rows.length, state.shown ?? pageRows);
    body.append(...page.map((record) => el("tr", {}, fields.map((field) => cell(field, record)))));
    const left = records.length - body.rows.length;
    more.hidden = left === 0;
    more.textContent = `Show ${left > pageRows ? `${pageRows} of ` : ""}${left.toLocaleString("en")} more`;
  }
  function sortBy({ id, numeric }) {
    Object.assign(state, { by: id, descending: state.by === id ? !state.descending : numeric, shown: pageRows });
    fill();
  }
  function showMore() {
    state.shown = body.rows.length + pageRows;
    extend();
    if (more.hidden) body.parentElement.focus({ preventScroll: true });
  }

  fill();
  return el("div", { class: "instant" },
    el("div", { class: "scroll" },
      el("table", { tabindex: "-1", "aria-label": "Values" }, el("thead", {}, el("tr", {}, heads)), body)),
    more);
}

// plainRows returns the table for a file: an object for each row, with all labels and unrounded values.
export function plainRows(rows, columns) {
  const records = join(rows);
  const fields = [...labelNames(records).map(labelField), ...timeFields(records), ...valueFields(rows, columns)];
  const titles = [];
  for (const { title } of fields) titles.push(titles.includes(title) ? `${title} (${titles.length + 1})` : title);
  return records.map((record) => Object.fromEntries(fields.map((field, i) => [titles[i], field.plain(record)])));
}

// join returns a record of { labels, time, cells } for each label set, with the row of each query in cells. The metric
// name counts as a label only for a query that returns several.
function join(rows) {
  const records = new Map();
  const ofQuery = Map.groupBy(rows, (row) => row.query);
  for (const [query, own] of ofQuery) {
    const keepsName = own.some((row) => row.labels.__name__ !== own[0].labels.__name__);
    for (const row of own) {
      const pairs = Object.entries(row.labels).filter(([name]) => keepsName || name !== "__name__");
      let key = JSON.stringify([pairs.sort(([a], [b]) => (a < b ? -1 : 1)), row.time]);
      if (records.get(key)?.cells[query] !== undefined) key += records.size; // SQL can repeat a label set
      if (!records.has(key)) records.set(key, { labels: new Map(pairs), time: row.time, cells: [] });
      records.get(key).cells[query] = row;
    }
  }
  return [...records.values()];
}

function labelNames(records) {
  const names = new Set();
  for (const { labels } of records) labels.forEach((_, name) => names.add(name));
  return [...names].sort((a, b) => (b === "__name__") - (a === "__name__") || collator.compare(a, b));
}

// splitLabels returns the names of the labels that tell the records apart, and the other labels. A single record shows
// all of its labels.
function splitLabels(records) {
  const [{ labels: first }] = records;
  const differs = (name) => records.length === 1 || records.some(({ labels }) => labels.get(name) !== first.get(name));
  const differing = labelNames(records).filter(differs);
  return { differing, shared: Object.fromEntries([...first].filter(([name]) => !differing.includes(name))) };
}

// A field is a column. For a record, key is what it sorts by, show what its cell holds, and plain what a file gets.
function labelField(name) {
  const key = ({ labels }) => labels.get(name);
  const title = name === "__name__" ? "Metric" : name;
  return { id: `label ${name}`, title, numeric: false, key, show: key, plain: key };
}

function timeFields(records) {
  if (records.every(({ time }) => time === undefined)) return [];
  const written = (write) => ({ time }) => (time === undefined ? null : write(time));
  const plain = written(isoInZone);
  return [{ id: "time", title: "Time", numeric: true, key: ({ time }) => time, show: written(moment), plain }];
}

function valueFields(rows, columns) {
  const queries = [...new Set(rows.map((row) => row.query))].sort((a, b) => a - b);
  return queries.map((query) => {
    const plain = ({ cells }) => cells[query]?.value;
    const key = (record) => (isHistogram(plain(record)) ? Number(plain(record).count) : plain(record));
    const show = ({ cells: { [query]: row } }) =>
      (isHistogram(row?.value) ? histogram(row) : withLevel(valueText(row ?? {}, digitsOf[row?.unit] ?? 4), row?.level));
    const title = columns[query] ?? (queries.length === 1 ? "Value" : `Value ${query + 1}`);
    return { id: `value ${query}`, title, numeric: true, key, show, plain };
  });
}

function cell(field, record) {
  const key = field.key(record);
  const exact = typeof key === "number" ? field.plain(record) : key;
  const title = typeof exact === "object" ? null : exact;
  return el("td", { class: field.numeric ? null : "text", title }, field.show(record));
}

// isRanked reports whether the first query has put its values in order, as sort() and topk() do. Otherwise the order of
// a response is arbitrary.
function isRanked(rows) {
  const values = rows.filter(({ query }) => query === rows[0].query).map(({ value }) => value);
  const signs = new Set(values.slice(1).map((value, i) => Math.sign(value - values[i])));
  return signs.has(1) !== signs.has(-1);
}

const byLabels = (names) => (a, b) =>
  names.reduce((result, name) => result || collator.compare(a.labels.get(name) ?? "", b.labels.get(name) ?? ""), 0);

// order puts missing values and NaN last in both directions.
function order({ key }, descending) {
  const isMissing = (value) => value === undefined || value === null || Number.isNaN(value);
  return (first, second) => {
    const [a, b] = [key(first), key(second)];
    if (isMissing(a) || isMissing(b)) return isMissing(a) - isMissing(b);
    const ascending = typeof a === "string" ? collator.compare(a, b) : (a > b) - (a < b);
    return descending ? -ascending : ascending;
  };
}

const digitsOf = { number: 6, own: 6, percent: 5, ratio: 5 }; // significant ones; 5 show 99.999 %

const isHistogram = (value) => typeof value === "object" && value !== null;

// valueText writes the value of a row: a number, a string or a native histogram, unless it is mapped to a text.
export function valueText({ value, unit, text }, digits) {
  if (text !== undefined) return text;
  if (typeof value === "string") return value;
  if (isHistogram(value)) return `count ${number(Number(value.count))}, sum ${number(Number(value.sum))}`;
  if (typeof value === "number" && !Number.isFinite(value)) return String(value).replace("Infinity", "Inf");
  return inTable(value, unit, digits);
}

const brackets = ["(]", "[)", "()", "[]"]; // by the boundary rule of a bucket

// histogram lists the buckets when it is opened.
function histogram(row) {
  const list = el("div", { class: "soft" });
  const bucket = ([rule, ...numbers]) => {
    const [low, high, count] = numbers.map((text) => valueText({ value: Number(text.replace("Inf", "Infinity")) }));
    return el("div", {}, `${brackets[rule][0]}${low}, ${high}${brackets[rule][1]}: ${count}`);
  };
  const ontoggle = () => list.replaceChildren(...(row.value.buckets ?? []).map(bucket));
  return el("details", { ontoggle }, el("summary", {}, valueText(row)), list);
}
