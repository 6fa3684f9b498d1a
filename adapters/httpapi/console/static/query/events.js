// @ts-check
// Tells events, such as orders with plain dates, from the samples of a gauge.

import { units } from "../base/format.js";

export const coarseInterval = units.h; // from which timestamps may be plain hours or dates

const repeatsMin = 2;
const repeatedShareMin = 0.2;
const coarseRepeatsMin = 3;
const coarseShareMin = 0.05;

/**
 * areEvents reports whether equal timestamps are usual in a series. A stray duplicate is not enough.
 * @param {{ samples: number, times: number }} counts of its samples, and of their distinct times
 */
export const areEvents = ({ samples, times }) => samples - times >= Math.max(repeatsMin, repeatedShareMin * samples);

/**
 * areCoarseEvents is areEvents for coarse timestamps. It needs a smaller share, because a batch that is sent twice
 * does not span several of them.
 * @type {typeof areEvents}
 */
export const areCoarseEvents = ({ samples, times }) =>
  areEvents({ samples, times }) || samples - times >= Math.max(coarseRepeatsMin, coarseShareMin * samples);
