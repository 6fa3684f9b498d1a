// @ts-check
// The table of an SQL result. It sorts by the values that the node wrote, which its tooltips and its file have too.

import { currencyOf } from "../base/currency.js";
import { isNumber } from "../base/longnumber.js";
import { decimalsOf } from "../query/look.js";
import { levelOf, parseThresholds } from "../query/thresholds.js";
import { el } from "../widgets/dom.js";
import { dailyColumns } from "./csv.js";
import { sortableTable } from "./sortable.js";
import { hasFractions, numberWriter } from "./sqlnumbers.js";

/**
 * rowsTable shows rows in their order. A currency spares the columns of whole numbers beside one of fractions, which
 * are mostly counts.
 * @param {Row[]} rows
 * @param {{unit: string, decimals?: string, thresholds?: string, state: import("./sortable.js").State}} options
 */
export function rowsTable(rows, { unit, decimals, thresholds, state }) {
  if (rows.length === 0) return el("p", { class: "soft" }, "The statement returns no rows.");
  const steps = parseThresholds(thresholds);
  const names = Object.keys(rows[0]);
  const columns = names.map((name) => rows.map((row) => row[name]));
  const daily = dailyColumns(rows);
  const sparesWhole = currencyOf(unit) !== undefined && columns.some(hasFractions);
  const fields = names.map((name, i) => {
    const isSpared = sparesWhole && !hasFractions(columns[i]);
    const write = numberWriter(columns[i], isSpared ? { unit: "" } : { unit, decimals: decimalsOf({ decimals }) });
    /** @param {Row} row */
    const key = (row) => row[name];
    /** @param {Row} row */
    const show = (row) => (isNumber(row[name]) ? write(row[name]) : textOf(row[name], { isDay: daily[i] }));
    /** @param {Row} row */
    const level = (row) => levelOf(row[name]?.valueOf(), steps);
    return { id: name, title: name, numeric: columns[i].some(isNumber), key, show, level, plain: key };
  });
  return sortableTable(rows, fields, state, { keepsOrder: true });
}

/**
 * @param {unknown} value
 * @param {{ isDay: boolean }} column
 */
function textOf(value, { isDay }) {
  if (value === null) return "–";
  if (isDay) return String(value).split("T")[0];
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}
