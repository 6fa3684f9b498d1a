// The table of instant values: a row for each label set, a column for each label that differs and for each query.

import { moment, tags } from "../base/format.js";
import { isoInZone } from "../base/zone.js";
import { arranged, columnOfLabel, parseColumns } from "../query/columns.js";
import { shortly } from "../query/query.js";
import { el } from "../widgets/dom.js";
import { order, sortableTable } from "./sortable.js";
import { isHistogram, valueText } from "./values.js";

const collator = new Intl.Collator(undefined, { numeric: true });

// instantTable shows the rows of runInstant. state is that of sortableTable.
export function instantTable(rows, { queries, state }) {
  if (rows.length === 0) return el("p", { class: "soft" }, "No series have a value at this time.");
  const records = join(rows);
  const headings = queries.map((query) => {
    if (query.legend !== "" && !query.legend.includes("{{")) return query.legend;
    return queries.length === 1 ? "Value" : shortly(query);
  });
  const chosen = parseColumns(queries[0].columns);
  const { labels, shared } = splitLabels(records, chosen);
  const columns = arranged(chosen, { labels, refs: queries.map(({ ref }) => ref) });
  const fieldOf = (column) => (column.query === undefined ?
    labelField(column, { isOnlyLabel: labels.length === 1 }) : valueField(column.query, headings));
  if (!isRanked(rows)) records.sort(byLabels(columns.flatMap(({ label }) => label ?? [])));
  const sorting = chosen.find(({ sort }) => sort !== undefined);
  if (sorting !== undefined) { // also by a hidden column
    const query = sorting.ref && queries.findIndex(({ ref }) => ref === sorting.ref);
    records.sort(order(fieldOf({ ...sorting, query }), sorting.sort === "descending"));
  }
  const fields = columns.map(fieldOf).toSpliced(labels.length, 0, ...timeFields(records));
  const table = sortableTable(records, fields, state);
  if (Object.keys(shared).length > 0) table.prepend(el("p", { class: "soft" }, `All rows: ${tags(shared)}`));
  return table;
}

// plainRows returns the table for a file: an object for each row, with all labels and unrounded values.
export function plainRows(rows, headings) {
  const records = join(rows);
  const queries = [...new Set(rows.map((row) => row.query))].sort((a, b) => a - b);
  const fields = [
    ...labelNames(records).map((label) => labelField({ label })), ...timeFields(records),
    ...queries.flatMap((query) => [valueField(query, headings), ...earlierFields(rows, query, headings)]),
  ];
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

// splitLabels returns the names of the visible labels that are chosen or tell the records apart, and the other visible
// labels. A single record shows all of them.
function splitLabels(records, columns) {
  const [{ labels: first }] = records;
  const differs = (name) => records.length === 1 || records.some(({ labels }) => labels.get(name) !== first.get(name));
  const visible = labelNames(records).filter((name) => !columnOfLabel(columns, name).hidden);
  const labels = visible.filter((name) => columnOfLabel(columns, name).label === name || differs(name));
  const shared = [...first].filter(([name]) => visible.includes(name) && !labels.includes(name));
  return { labels, shared: Object.fromEntries(shared) };
}

// labelField names a row that lacks the only label as a legend does.
function labelField({ label, title = label === "__name__" ? "Metric" : label, mappings = {} }, { isOnlyLabel } = {}) {
  const key = ({ labels }) => labels.get(label);
  const show = (record) => mappings[key(record)]?.text ?? (key(record) || (isOnlyLabel ? `without ${label}` : ""));
  const level = (record) => mappings[key(record)]?.level;
  return { id: `label ${label}`, title, numeric: false, key, show, level, plain: key };
}

function timeFields(records) {
  if (records.every(({ time }) => time === undefined)) return [];
  const written = (write) => ({ time }) => (time === undefined ? null : write(time));
  const plain = written(isoInZone);
  return [{ id: "time", title: "Time", numeric: true, key: ({ time }) => time, show: written(moment), plain }];
}

function valueField(query, headings) {
  const plain = ({ cells }) => cells[query]?.value;
  const key = (record) => (isHistogram(plain(record)) ? Number(plain(record).count) : plain(record));
  const show = ({ cells: { [query]: row = {} } }) =>
    (isHistogram(row.value) ? histogram(row) : valueText(row, digitsOf[row.unit]));
  const level = ({ cells }) => cells[query]?.level;
  const mapped = ({ cells }) => cells[query]?.text;
  return { id: `value ${query}`, title: headings[query] ?? "Value", numeric: true, key, show, level, mapped, plain };
}

// earlierFields returns the column that a comparison adds to the file of a stat.
function earlierFields(rows, query, headings) {
  const label = rows.find((row) => row.query === query)?.earlier?.label;
  const plain = ({ cells }) => cells[query]?.earlier?.value;
  return label === undefined ? [] : [{ title: `${valueField(query, headings).title} (${label})`, plain }];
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

const digitsOf = { number: 6, own: 6, percent: 5, ratio: 5 }; // significant ones; 5 show 99.999 %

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
