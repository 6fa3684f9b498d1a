// @ts-check
// The rows of an SQL result, and their table. Both keep each value as the node wrote it.

import { isNumber } from "../base/longnumber.js";
import { inTable } from "../base/unit.js";
import { decimalsOf } from "../query/look.js";
import { levelOf, parseThresholds } from "../query/thresholds.js";
import { el } from "../widgets/dom.js";
import { sortableTable } from "./sortable.js";

/**
 * rowsTable shows rows in their order. Numbers are rounded only if the user has chosen a unit or decimals.
 * @param {Row[]} rows
 * @param {{unit: string, decimals?: string, thresholds?: string, state: import("./sortable.js").State}} options
 */
export function rowsTable(rows, { unit, decimals, thresholds, state }) {
  if (rows.length === 0) return el("p", { class: "soft" }, "The statement returns no rows.");
  const steps = parseThresholds(thresholds);
  const fields = Object.keys(rows[0]).map((name) => {
    /** @param {Row} row */
    const key = (row) => row[name];
    /** @param {Row} row */
    const show = (row) => textOf(row[name], unit, decimalsOf({ decimals }));
    /** @param {Row} row */
    const level = (row) => levelOf(row[name]?.valueOf(), steps);
    return { id: name, title: name, numeric: rows.some((row) => isNumber(row[name])), key, show, level, plain: key };
  });
  return sortableTable(rows, fields, state, { keepsOrder: true });
}

/**
 * @param {unknown} value
 * @param {string} unit
 * @param {number} [decimals]
 */
function textOf(value, unit, decimals) {
  if (isNumber(value) && decimals !== undefined) return inTable(Number(value), unit, { decimals });
  if (isNumber(value)) return unit === "" ? String(value) : inTable(Number(value), unit, 6);
  if (value === null) return "–";
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}
