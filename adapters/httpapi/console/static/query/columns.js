// @ts-check
// The chosen columns of a table, which a chart has as JSON.

/**
 * A column shows a label, or the values of the query with a ref. With neither, it stands for all other labels.
 * @typedef {object} Column
 * @property {string} [label]
 * @property {string} [ref]
 * @property {string} [title] of a label
 * @property {boolean} [hidden]
 * @property {boolean} [unmerged] whether a merge ignores the label
 * @property {"ascending" | "descending"} [sort]
 * @property {Record<string, { text?: string, level?: string }>} [mappings] by the label's value
 */

/** @param {Column} column */
const isRest = ({ label, ref }) => label === undefined && ref === undefined;

/**
 * parseColumns returns the columns in their order, among them one for the other labels. A damaged link shows all.
 * @param {string} json
 * @returns {Column[]}
 */
export function parseColumns(json) {
  try {
    const columns = JSON.parse(json || "[]");
    return columns.filter(isRest).length > 0 ? columns : [...columns, {}];
  } catch {
    return [{}];
  }
}

/**
 * @param {Column[]} columns
 * @param {string} label
 */
export const columnOfLabel = (columns, label) => columns.find((c) => c.label === label) ?? columns.find(isRest) ?? {};

/**
 * arranged returns the visible columns, each with a label or the index of a query. Queries added later are last.
 * @param {Column[]} columns
 * @param {{ labels: string[], refs: string[] }} table its labels, and the ref of each of its queries
 * @returns {(Column & { query?: number })[]}
 */
export function arranged(columns, { labels, refs }) {
  const values = refs.map((ref, query) => ({ ref, query }));
  const listed = columns.filter(({ hidden }) => !hidden).flatMap((column) => [
    ...labels.filter((label) => columnOfLabel(columns, label) === column).map((label) => ({ ...column, label })),
    ...values.filter(({ ref }) => ref === column.ref).map((value) => ({ ...column, ...value })),
  ]);
  return [...listed, ...values.filter(({ ref }) => !columns.some((column) => column.ref === ref))];
}
