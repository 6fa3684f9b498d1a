// @ts-check
// Loads each panel of a dashboard when it is due, and marks those whose values are old. Times are in milliseconds.

import { now, pendingRequests } from "../base/api.js";
import { milliseconds, units } from "../base/format.js";
import { range } from "../query/range.js";
import { showsOutage } from "../widgets/failure.js";
import { isDown } from "../widgets/status.js";
import { Job, clock } from "./job.js";

/**
 * @typedef {import("./panel.js").Panel} Panel
 * @typedef {object} Board
 * @property {Element} root
 * @property {(signal: AbortSignal) => Promise<void>} prepare finds the values of the variables, and the time range
 * @property {() => Panel[]} allPanels
 * @property {() => Panel[]} panelsInView in the order in which they load
 * @property {(panel: Panel) => string} intervalOf
 * @property {() => string[]} intervals all that are in use
 * @property {(time: number) => void} showLoaded gets the time of the oldest values in view
 */

const tick = 500;
const inFlightMax = 4; // queries; more would wait for the browser's six connections and delay the rest of the page
const slowAfter = 2 * units.s; // from then on, other panels do not wait for a load
const roundMax = 5 * units.s;
const outageRetry = 15 * units.s;
const oldAfterIntervals = 2.25; // one refresh may be missed, and the mark is visible before the third
const oldAfterMin = 10 * units.s;

const lengthOf = (/** @type {string} */ interval) => milliseconds(interval) || Infinity;

/** The panels of a round resolve a relative time range once, so that they show the same time. */
class Round {
  began = clock();
  /** @type {Map<string, TimeRange>} */
  #ranges = new Map();

  /** @param {Panel} panel */
  rangeOf({ query }) {
    const key = [query.span, query.from, query.to].join();
    if (!this.#ranges.has(key)) this.#ranges.set(key, range(query));
    return this.#ranges.get(key);
  }
}

export class Refresher {
  #board;
  #signal;
  #preparation = new Job();
  /** @type {Map<Panel, Job>} */
  #jobs = new Map();
  /** @type {Set<Panel>} in the order in which they became due */
  #waiting = new Set();
  #round = new Round();

  /**
   * @param {Board} board
   * @param {AbortSignal} signal ends with the dashboard
   */
  constructor(board, signal) {
    this.#board = board;
    this.#signal = signal;
    const timer = setInterval(() => this.update(), tick);
    document.addEventListener("visibilitychange", () => this.update(), { signal });
    signal.addEventListener("abort", () => {
      clearInterval(timer);
      this.resetAll();
    });
  }

  /** Panels wait for the first preparation only. */
  get isPrepared() {
    return this.#preparation.hasResult;
  }

  /** Whether each panel in view shows a result or a failure. */
  get isLoaded() {
    return this.isPrepared && this.#board.panelsInView().every((panel) => this.jobOf(panel).hasResult);
  }

  /** @param {Panel} panel whose queries have changed */
  reset(panel) {
    this.#jobs.get(panel)?.reset();
  }

  resetAll() {
    this.#waiting.clear();
    for (const job of [this.#preparation, ...this.#jobs.values()]) job.reset();
  }

  /** update waits for no request, so one that hangs stops neither the other loads nor the marks. */
  update() {
    if (this.#signal.aborted) return;
    this.dropRemoved();
    for (const job of [this.#preparation, ...this.#jobs.values()]) job.abortIfOverdue();
    this.prepareIfDue();
    const inView = new Set(this.#board.panelsInView());
    if (this.isPrepared) this.enqueue(inView);
    this.startWaiting();
    this.showAges(inView);
  }

  dropRemoved() {
    const all = new Set(this.#board.allPanels());
    for (const [panel, job] of this.#jobs) {
      if (all.has(panel)) continue;
      job.reset();
      this.#jobs.delete(panel);
    }
  }

  /** @param {Panel} panel */
  jobOf(panel) {
    const job = this.#jobs.get(panel) ?? new Job();
    this.#jobs.set(panel, job);
    return job;
  }

  prepareIfDue() {
    // A variable that changes each time would otherwise abort a slow panel before its first result.
    if ([...this.#jobs.values()].some((job) => job.isRunning && !job.hasResult)) return;
    const interval = Math.min(...this.#board.intervals().map(lengthOf));
    if (!isDue(this.#preparation, interval, this.#board.root)) return;
    this.run(this.#preparation, (signal) => this.#board.prepare(signal));
  }

  /** @param {Set<Panel>} inView */
  enqueue(inView) {
    const due = new Set([...inView].filter((panel) =>
      isDue(this.jobOf(panel), lengthOf(this.#board.intervalOf(panel)), panel.root)));
    const earlier = [...this.#waiting].filter((panel) => due.has(panel));
    if (due.size > earlier.length || clock() - this.#round.began > roundMax) this.#round = new Round();
    this.#waiting = new Set([...earlier, ...due]);
  }

  startWaiting() {
    for (const panel of this.#waiting) {
      const running = [...this.#jobs].filter(([, job]) => job.isRunning);
      const inFlight = running.reduce((sum, [{ cost }]) => sum + cost, 0);
      const fits = panel.large || running.length === 0 || inFlight + panel.cost <= inFlightMax;
      if (!fits) {
        if (running.some(([, job]) => job.runningFor < slowAfter)) return;
        // Beside slow loads, one panel at a time uses the connections that they really leave, and a fifth.
        if (pendingRequests() + Math.min(panel.cost, inFlightMax) > inFlightMax + 1) continue;
      }
      this.#waiting.delete(panel);
      const shared = this.#round.rangeOf(panel);
      this.run(this.jobOf(panel), (signal) => panel.load(shared, signal), this.#round.began);
    }
  }

  /**
   * @param {Job} job
   * @param {(signal: AbortSignal) => Promise<void>} load
   * @param {number} [asOf]
   */
  async run(job, load, asOf) {
    await job.run(load, asOf);
    if (isDown()) job.forgetCost();
    // A whole update after each of hundreds of panels would cost more than drawing them.
    if (job !== this.#preparation && this.#waiting.size > 0) this.startWaiting();
    else this.update();
  }

  /** @param {Set<Panel>} inView */
  showAges(inView) {
    let oldest = Infinity;
    for (const [panel, job] of this.#jobs) {
      const isSeen = inView.has(panel) && !document.hidden;
      const interval = isSeen ? lengthOf(this.#board.intervalOf(panel)) : Infinity;
      panel.showAge(job.age > Math.max(oldAfterIntervals * interval, oldAfterMin) ? job.age : undefined);
      panel.root.ariaBusy = job.isRunning ? "true" : null;
      if (inView.has(panel)) oldest = Math.min(oldest, job.asOf ?? Infinity);
    }
    if (oldest < Infinity) this.#board.showLoaded(now() - (clock() - oldest));
  }
}

/**
 * isDue repeats a load that an outage has failed, even if its interval is long.
 * @param {Job} job
 * @param {number} interval
 * @param {Element} root shows the job's failure
 */
function isDue(job, interval, root) {
  if (document.hidden) return job.isDue(Infinity);
  return job.isDue(interval - tick / 2) || (job.isDue(outageRetry) && showsOutage(root));
}
