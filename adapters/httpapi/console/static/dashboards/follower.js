// @ts-check
// Keeps an open dashboard in step with the stored one, which colleagues may edit, rename or delete.

import { nodeURL } from "../base/api.js";
import { units } from "../base/format.js";
import { Job, clock } from "./job.js";
import { savedDashboard, savedDashboards } from "./saved.js";

/**
 * @typedef {{ name: string, revision: number, charts: SavedChart[], variables?: Variable[] }} Dashboard
 * @typedef {object} Board
 * @property {Dashboard} dashboard
 * @property {boolean} isGone
 * @property {boolean} isInUse whether showing another revision would discard what the viewer is typing
 * @property {(dashboard: Dashboard) => void} adopt
 * @property {() => void} showGone
 */

const interval = 30 * units.s;
const renamingsMax = 10; // in a row

/**
 * follow reads a board's dashboard again, until signal ends. A failure waits for the next turn; the panels tell of it.
 * @param {Board} board
 * @param {AbortSignal} signal
 */
export function follow(board, signal) {
  const job = new Job();
  job.finish(clock()); // the board has just read it
  const timer = setInterval(() => {
    job.abortIfOverdue();
    if (!document.hidden && job.isDue(interval)) job.run((attempt) => catchUp(board, attempt).catch(() => {}));
  }, units.s);
  signal.addEventListener("abort", () => {
    clearInterval(timer);
    job.abort();
  });
}

/**
 * @param {Board} board
 * @param {AbortSignal} signal
 */
async function catchUp(board, signal) {
  const shown = board.dashboard;
  const stored = await savedDashboard(shown.name, signal) ??
    (board.isGone ? undefined : successorOf(shown, await savedDashboards(signal)));
  if (board.dashboard !== shown || board.isInUse) return; // the viewer's own edit may be newer than this response
  if (stored === undefined) {
    board.showGone();
    return;
  }
  if (stored.revision === shown.revision && !board.isGone) return;
  if (stored.name !== shown.name) localStorage.setItem(renamingKey(shown.name), stored.name);
  board.adopt(stored);
}

/**
 * successorOf finds a dashboard under its new name. It has no other identity than its content, and a renaming stores
 * that again.
 * @param {Dashboard} gone
 * @param {Dashboard[]} all
 */
export function successorOf(gone, all) {
  const contentOf = (/** @type {Dashboard} */ { charts, variables = [] }) => JSON.stringify([charts, variables]);
  if (gone.charts.length === 0) return undefined;
  return all.filter((one) => one.revision > gone.revision && contentOf(one) === contentOf(gone))
    .sort((a, b) => b.revision - a.revision)[0];
}

/** @param {string} name */
const renamingKey = (name) => `raftmetrics-renamed ${nodeURL} ${name}`;

/**
 * findRenamed returns the dashboard that this browser has seen lose a name, with which a wall may start again.
 * @param {string} name
 * @param {AbortSignal} signal
 * @returns {Promise<Dashboard | undefined>}
 */
export async function findRenamed(name, signal) {
  let next = localStorage.getItem(renamingKey(name));
  for (let i = 0; i < renamingsMax && next !== null; i++) {
    const stored = await savedDashboard(next, signal);
    if (stored !== undefined) return stored;
    next = localStorage.getItem(renamingKey(next));
  }
  return undefined;
}
