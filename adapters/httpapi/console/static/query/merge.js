// @ts-check
// Joins the queries of a table by the labels that they all have, as Grafana's transformation "merge" does.

/** @typedef {{ labels: Record<string, string>, query: number }} Cell */

/**
 * merged gives the cells that belong into one row of a table the same labels. A value of a host is repeated for each of
 * its disks.
 * @param {Cell[]} all in the order of their queries
 * @param {(label: string) => boolean | undefined} isIgnored
 */
export function merged(all, isIgnored = () => false) {
  const cells = withoutIgnored(all, isIgnored);
  const common = commonLabels(cells);
  /** @type {Map<string, Cell[][]>} by the values of the common labels */
  const groups = new Map();
  for (const query of new Set(cells.map((cell) => cell.query))) {
    /** @type {Map<string, Cell[]>} */
    const added = new Map();
    for (const cell of cells.filter((one) => one.query === query)) {
      const key = JSON.stringify(common.map((name) => cell.labels[name]));
      if (!added.has(key)) added.set(key, []);
      added.get(key)?.push(cell);
    }
    added.forEach((own, key) => groups.set(key, outerJoin(groups.get(key) ?? [], own)));
  }
  return [...groups.values()].flat().flatMap((row) => {
    const labels = Object.fromEntries(row.flatMap(pairsOf));
    return row.map((cell) => ({ ...cell, labels: { ...labels, ...cell.labels } }));
  });
}

/**
 * withoutIgnored removes labels, except from the cells of a query that only they tell apart.
 * @param {Cell[]} cells
 * @param {(label: string) => boolean | undefined} isIgnored
 */
function withoutIgnored(cells, isIgnored) {
  const kept = cells.map(({ labels }) => Object.entries(labels).filter(([name]) => !isIgnored(name)));
  const keys = cells.map(({ query }, i) => JSON.stringify([query, kept[i]]));
  /** @type {Map<string, number>} */
  const counts = new Map();
  keys.forEach((key) => counts.set(key, (counts.get(key) ?? 0) + 1));
  return cells.map((cell, i) => (counts.get(keys[i]) === 1 ? { ...cell, labels: Object.fromEntries(kept[i]) } : cell));
}

/** @param {Cell} cell */
const pairsOf = ({ labels }) => Object.entries(labels).filter(([name]) => name !== "__name__");

/** @param {Cell[]} cells */
function commonLabels(cells) {
  /** @type {Map<string, Set<number>>} */
  const users = new Map();
  for (const cell of cells) {
    for (const [name] of pairsOf(cell)) users.set(name, (users.get(name) ?? new Set()).add(cell.query));
  }
  const { size } = new Set(cells.map(({ query }) => query));
  return [...users].filter(([, queries]) => queries.size === size).map(([name]) => name);
}

/**
 * outerJoin adds cells to the rows whose labels do not contradict theirs. Several rows and several cells that all fit
 * each other, such as disks and network devices, are unrelated, and stay apart.
 * @param {Cell[][]} rows
 * @param {Cell[]} cells
 */
function outerJoin(rows, cells) {
  const unused = new Set(cells);
  const joined = rows.flatMap((row) => {
    const pairs = row.flatMap(pairsOf);
    const fitting = cells.filter(({ labels }) => pairs.every(([name, value]) => (labels[name] ?? value) === value));
    if (fitting.length === 0 || (fitting.length > 1 && rows.length > 1)) return [row];
    fitting.forEach((cell) => unused.delete(cell));
    return fitting.map((cell) => [...row, cell]);
  });
  return [...joined, ...[...unused].map((cell) => [cell])];
}
