// @ts-check
// The order of a search's results.

/**
 * bestFirst returns those items first whose name is the searched text, then those whose name begins with it, and then
 * those whose name contains it. Otherwise they keep their order.
 * @template T
 * @param {T[]} items
 * @param {string} text
 * @param {(item: T) => string} nameOf
 */
export function bestFirst(items, text, nameOf) {
  const wanted = text.trim().toLowerCase();
  const ranked = items.map((item) => {
    const name = nameOf(item).toLowerCase();
    const matches = [nameOf(item) === text, name === wanted, name.startsWith(wanted), name.includes(wanted), true];
    return { item, rank: matches.indexOf(true) };
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}
