// @ts-check
// The rows of an SQL result, and their table. Both keep each value as the node wrote it.

import { isNumber } from "../base/longnumber.js";
import { inTable } from "../base/unit.js";
import { levelOf, parseThresholds } from "../query/thresholds.js";
import { el } from "../widgets/dom.js";
import { withLevel } from "../widgets/level.js";
import { sortableTable } from "./table.js";

/**
 * rowsTable shows rows in their order. Numbers are rounded only if the user has chosen a unit.
 * @param {Row[]} rows
 * @param {{unit: string, thresholds?: string, state: object}} options state is that of sortableTable
 */
export function rowsTable(rows, { unit, thresholds, state }) {
  if (rows.length === 0) return el("p", { class: "soft" }, "The statement returns no rows.");
  const steps = parseThresholds(thresholds);
  const fields = Object.keys(rows[0]).map((name) => {
    /** @param {Row} row */
    const key = (row) => row[name];
    /** @param {Row} row */
    const show = (row) => withLevel(textOf(row[name], unit), levelOf(row[name]?.valueOf(), steps));
    return { id: name, title: name, numeric: rows.some((row) => isNumber(row[name])), key, show, plain: key };
  });
  return sortableTable(rows, fields, state);
}

/**
 * @param {unknown} value
 * @param {string} unit
 */
function textOf(value, unit) {
  if (isNumber(value)) return unit === "" ? String(value) : inTable(Number(value), unit, 6);
  if (value === null) return "–";
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}
