// @ts-check
// A table that the reader can sort, and that shows its rows a page at a time.

import { count } from "../base/format.js";
import { isNumber } from "../base/longnumber.js";
import { severityOf } from "../query/thresholds.js";
import { el } from "../widgets/dom.js";
import { describeLevels, withLevel } from "../widgets/level.js";

/**
 * A field is a column. For a record, key is what it sorts by, show what its cell holds, and plain what a file gets.
 * @template R
 * @typedef {object} Field
 * @property {string} id
 * @property {string} title
 * @property {boolean} numeric
 * @property {(record: R) => any} key
 * @property {(record: R) => any} show
 * @property {(record: R) => unknown} plain
 * @property {(record: R) => string | undefined} [level]
 * @property {(record: R) => string | undefined} [mapped] the text that stands for the value, if any
 */

/** @typedef {{ by?: string, descending?: boolean, shown?: number, worstFirst?: boolean }} State the reader's choices */

const pageRows = 200;
const rowsInView = 6; // more may need scrolling
const collator = new Intl.Collator(undefined, { numeric: true });

/**
 * sortableTable begins a long table with its worst rows, and counts them above it, until the reader sorts it.
 * @template R
 * @param {R[]} records
 * @param {Field<R>[]} fields
 * @param {State} state pass the same object with each refresh
 * @param {{ keepsOrder?: boolean }} options keepsOrder only counts the worst rows of a table that has one page
 */
export function sortableTable(records, fields, state, { keepsOrder = false } = {}) {
  const heads = fields.map((field) => el("th", { scope: "col", class: field.numeric ? null : "text" },
    el("button", { type: "button", class: "plain", name: `sort ${field.id}`, title: field.title,
      onclick: () => sortBy(field) }, field.title)));
  const body = el("tbody");
  const more = el("button", { type: "button", class: "quiet", onclick: showMore });
  const levels = new Map(records.map((record) => [record, worstLevel(record, fields)]));
  const trouble = records.length > rowsInView ? describeLevels([...levels.values()]) : "";
  const worstFirst = el("input", { type: "checkbox", name: "worst-first", onchange: toggleWorstFirst });
  let sorted = records;

  function fill() {
    const by = fields.find(({ id }) => id === state.by);
    sorted = [...records];
    if (by !== undefined) sorted.sort(order(by, state.descending));
    worstFirst.checked = state.worstFirst ?? (!keepsOrder || records.length > pageRows);
    if (trouble && worstFirst.checked) sorted.sort((a, b) => severityOf(levels.get(b)) - severityOf(levels.get(a)));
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
    more.textContent = `Show ${left > pageRows ? `${pageRows} of ` : ""}${count(left)} more`;
  }
  /** @param {Field<R>} field */
  function sortBy({ id, numeric }) {
    const descending = state.by === id ? !state.descending : numeric;
    Object.assign(state, { by: id, descending, shown: pageRows, worstFirst: false });
    fill();
  }
  function toggleWorstFirst() {
    state.worstFirst = worstFirst.checked;
    fill();
  }
  function showMore() {
    state.shown = body.rows.length + pageRows;
    extend();
    if (more.hidden) body.parentElement.focus({ preventScroll: true });
  }

  fill();
  return el("div", { class: "instant" },
    trouble !== "" && el("p", { class: "trouble" }, `${count(records.length)} rows: ${trouble}`,
      el("label", { class: "soft" }, worstFirst, "Worst first")),
    trouble === "" && records.length > rowsInView && fields.map((field) => mappedCounts(records, field)),
    el("div", { class: "scroll" },
      el("table", { tabindex: "-1", "aria-label": "Values" }, el("thead", {}, el("tr", {}, heads)), body)),
    more);
}

/**
 * mappedCounts says how often a column has each text, the rarest first. Without levels, any of them may be the bad one.
 * @template R
 * @param {R[]} records
 * @param {Field<R>} field
 */
function mappedCounts(records, { title, mapped }) {
  const texts = records.flatMap((record) => mapped?.(record) ?? []);
  const counts = [...new Set(texts)].map((text) => ({ text, n: texts.filter((other) => other === text).length }));
  const parts = counts.sort((a, b) => a.n - b.n).map(({ text, n }) => `${count(n)} ${text}`);
  return counts.some(({ n }) => n < records.length) && el("p", {}, `${title}: ${parts.join(", ")}`);
}

/**
 * @template R
 * @param {R} record
 * @param {Field<R>[]} fields
 */
function worstLevel(record, fields) {
  return fields.map(({ level }) => level?.(record)).reduce((a, b) => (severityOf(b) > severityOf(a) ? b : a), "none");
}

/**
 * @template R
 * @param {Field<R>} field
 * @param {R} record
 */
function cell(field, record) {
  const key = field.key(record);
  const exact = typeof key === "number" ? field.plain(record) : key;
  const title = typeof exact === "object" && !isNumber(exact) ? null : exact;
  const content = withLevel(field.show(record), field.level?.(record));
  return el("td", { class: field.numeric ? null : "text", title }, content);
}

/** @param {unknown} value */
const isMissing = (value) => value === undefined || value === null || Number.isNaN(value);

/**
 * order puts missing values and NaN last in both directions.
 * @template R
 * @param {Field<R>} field
 * @returns {(first: R, second: R) => number}
 */
export function order({ key }, descending = false) {
  return (first, second) => {
    const [a, b] = [key(first), key(second)];
    if (isMissing(a) || isMissing(b)) return Number(isMissing(a)) - Number(isMissing(b));
    const ascending = typeof a === "string" ? collator.compare(a, b) : Number(a > b) - Number(a < b);
    return descending ? -ascending : ascending;
  };
}
