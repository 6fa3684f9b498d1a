// @ts-check
// The schedule of one recurring load: that of a panel, or of a dashboard's variables. Times are in milliseconds.

import { units } from "../base/format.js";

const costFactor = 10; // the pause after a load, as a multiple of its duration
const deadlineMin = units.m;
const deadlineMax = 16 * units.m; // outlasts that of any request

let elapsed = 0;
let last = { steady: performance.now(), wall: Date.now() };

/** clock never goes back, as the date may. Unlike performance.now, it also counts the time that a computer sleeps. */
export function clock() {
  const next = { steady: performance.now(), wall: Date.now() };
  const steady = next.steady - last.steady;
  const wall = next.wall - last.wall;
  elapsed += wall > steady + units.s ? wall : steady;
  last = next;
  return elapsed;
}

export class Job {
  /** Whether a load has ended since the last reset. */
  hasResult = false;
  /** @type {number | undefined} the time that the last result describes */
  asOf;
  /** @type {{ began: number, stop: AbortController } | undefined} */
  #attempt;
  #deadline = deadlineMin;
  #lastDuration = 0;
  #pauseEnd = 0;

  get isRunning() {
    return this.#attempt !== undefined;
  }

  get runningFor() {
    return this.#attempt === undefined ? 0 : clock() - this.#attempt.began;
  }

  get age() {
    return this.asOf === undefined ? 0 : clock() - this.asOf;
  }

  /** @param {number} interval */
  isDue(interval) {
    if (this.isRunning) return false;
    return !this.hasResult || (this.age >= interval && clock() >= this.#pauseEnd);
  }

  /**
   * @param {(signal: AbortSignal) => Promise<void>} load must show nothing once its signal is aborted
   * @param {number} asOf
   */
  async run(load, asOf = clock()) {
    const attempt = { began: clock(), stop: new AbortController() };
    this.#attempt = attempt;
    try {
      await load(attempt.stop.signal);
    } finally {
      if (this.#attempt === attempt) this.finish(asOf);
    }
  }

  /** @param {number} asOf */
  finish(asOf) {
    const duration = this.runningFor;
    // A single slow load has waited, as for cold caches or a failover. That must not stop a display for minutes.
    const cost = Math.min(duration, this.#lastDuration);
    this.#pauseEnd = clock() + costFactor * cost;
    this.#deadline = Math.min(Math.max(deadlineMin, 2 * duration), deadlineMax);
    this.#lastDuration = duration;
    this.#attempt = undefined;
    this.hasResult = true;
    this.asOf = asOf;
  }

  /** abortIfOverdue gives the next attempt twice the time, so that a query that is only slow gets its result. */
  abortIfOverdue() {
    if (this.runningFor < this.#deadline) return;
    this.#deadline = Math.min(2 * this.#deadline, deadlineMax);
    this.abort();
  }

  /** forgetCost is for an outage, in which the duration of a load says nothing about its query. */
  forgetCost() {
    this.#lastDuration = 0;
    this.#pauseEnd = 0;
  }

  /** reset aborts the load, and makes the next one due. */
  reset() {
    this.abort();
    this.#deadline = deadlineMin;
    this.hasResult = false;
  }

  abort() {
    this.#attempt?.stop.abort();
    this.#attempt = undefined;
  }
}
