// @ts-check
// Reverts edits of a dashboard on top of its latest revision. An edit is reverted only where the dashboard still has
// its result, so nothing that somebody else has changed since is overwritten.

/**
 * @typedef {object} Content
 * @property {SavedChart[]} charts
 * @property {Variable[]} [variables]
 * @property {string} [markers]
 * @property {string[]} [shared_with]
 * @property {object[]} [omitted]
 * @typedef {{ before: Content, after: Content }} Edit
 * @typedef {Edit | { formerName: string }} Step
 */

const stepsMax = 100; // of each dashboard

/** @type {[Exclude<keyof Content, "charts">, unknown, string][]} with its value if it is absent, and its label */
const settings = [
  ["variables", [], "the variables"], ["markers", "", "the markers"], ["shared_with", [], "the sharing"],
  ["omitted", [], "the list of omitted panels"],
];

/** @type {Map<string, Step[]>} by the name of the dashboard, until the page is closed or reloaded */
export const histories = new Map();

/** Conflict says that an edit cannot be reverted any more. */
export class Conflict extends Error {}

/** @type {(a: unknown, b: unknown) => boolean} */
const same = (a, b) => JSON.stringify(a) === JSON.stringify(b);

/** @param {Edit} edit */
const changedSettings = ({ before, after }) =>
  settings.filter(([name, absent]) => !same(before[name] ?? absent, after[name] ?? absent));

/**
 * record adds a step to a history, unless it has changed nothing.
 * @param {Step[]} steps
 * @param {Step} step
 */
export function record(steps, step) {
  const isEmpty = "before" in step && changedSettings(step).length === 0 && same(step.before.charts, step.after.charts);
  if (!isEmpty) steps.push(step);
  if (steps.length > stepsMax) steps.shift();
}

/**
 * spliceOf returns the index at which an edit has replaced charts, those charts, and the ones in their place.
 * @param {Edit} edit
 */
function spliceOf({ before: { charts: old }, after: { charts } }) {
  const common = Math.min(old.length, charts.length);
  let index = 0;
  while (index < common && same(old[index], charts[index])) index++;
  let tail = 0;
  while (index + tail < common && same(old.at(-1 - tail), charts.at(-1 - tail))) tail++;
  return { index, removed: old.slice(index, old.length - tail), added: charts.slice(index, charts.length - tail) };
}

/**
 * describe names a step, as in: the removal of “Revenue”.
 * @param {Step} step
 */
export function describe(step) {
  if ("formerName" in step) return "the renaming";
  const [setting] = changedSettings(step);
  if (setting !== undefined) return `the change of ${setting[2]}`;
  const { removed, added } = spliceOf(step);
  if (removed.length > 1) return "the move of a panel";
  const { title } = removed[0] ?? added[0];
  const panel = title === "" ? "a panel" : `“${title}”`;
  if (removed.length === 0) return `the addition of ${panel}`;
  return `the ${added.length === 0 ? "removal" : "change"} of ${panel}`;
}

/**
 * reverted returns the fields with which the latest revision no longer has an edit. It throws a Conflict if somebody
 * has changed the result of that edit.
 * @param {Edit} edit
 * @param {Content} latest
 */
export function reverted(edit, latest) {
  const changed = changedSettings(edit);
  const charts = revertedCharts(edit, latest.charts);
  const isOverwritten = changed.some(([name, absent]) => !same(latest[name] ?? absent, edit.after[name] ?? absent));
  if (charts === undefined || isOverwritten) {
    throw new Conflict(`Cannot undo ${describe(edit)}, because somebody else has made another change there.`);
  }
  return { charts, ...Object.fromEntries(changed.map(([name, absent]) => [name, edit.before[name] ?? absent])) };
}

/**
 * @param {Edit} edit
 * @param {SavedChart[]} latest
 */
function revertedCharts(edit, latest) {
  const { index, removed, added } = spliceOf(edit);
  /** @type {(charts: SavedChart[], run: SavedChart[]) => number[]} */
  const placesOf = (charts, run) =>
    [...charts.keys()].filter((at) => run.every((chart, i) => same(chart, charts[at + i])));
  /** @type {(places: number[]) => number | undefined} */
  const nearest = (places) => places.sort((a, b) => Math.abs(a - index) - Math.abs(b - index))[0];
  /** @type {(at: number) => SavedChart[]} */
  const restoredAt = (at) => [...latest.slice(0, at), ...removed, ...latest.slice(at + added.length)];
  if (added.length === 0) { // A removed panel returns behind its former neighbour.
    const behind = index === 0 ? [0] : placesOf(latest, [edit.after.charts[index - 1]]).map((at) => at + 1);
    return restoredAt(nearest(behind) ?? index);
  }
  // Charts have no identity. If one of several equal ones is gone, it may be the one of this edit.
  const places = placesOf(latest, added);
  return places.length < placesOf(edit.after.charts, added).length ? undefined : restoredAt(nearest(places) ?? index);
}
