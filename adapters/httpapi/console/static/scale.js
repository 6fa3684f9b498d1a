// Axes: which values and times get a label.

import { units } from "./format.js";
import { shownAt, whenShown } from "./zone.js";

// niceStep returns the least of steps that divides span into at most count parts; without one it is 1, 2 or 5 times a power
// of ten.
function niceStep(span, count, steps) {
  const rough = span / count;
  const listed = steps?.find((step) => step >= rough * 0.999);
  if (listed !== undefined && rough > steps[0] / 2) return listed;
  const power = 10 ** Math.floor(Math.log10(rough));
  return [1, 2, 5, 10].map((m) => m * power).find((step) => step >= rough * 0.999);
}

// valueAxis returns the labelled values of a vertical axis, the significant digits that tell them from each other, and place(value):
// 0 at the bottom, 1 at the top. Zero is in it when it is near the values. steps are the distances to choose from, if the unit
// has its own.
export function valueAxis(least, greatest, count, steps) {
  if (!Number.isFinite(least)) return linear([0, 1]);
  if (greatest - least <= Math.abs(greatest) * 1e-13) {
    const padding = Math.abs(least) * 0.1 || 1;
    return valueAxis(least - padding, greatest + padding, count, steps);
  }
  if (least > 0 && least < greatest * 0.5) least = 0;
  if (greatest < 0 && greatest > least * 0.5) greatest = 0;
  const step = niceStep(greatest - least, count, steps);
  const first = Math.floor(least / step + 1e-9);
  const last = Math.ceil(greatest / step - 1e-9);
  return linear(Array.from({ length: last - first + 1 }, (_, i) => Number(((first + i) * step).toPrecision(15))));
}

function linear(ticks) {
  const power = (value) => Math.floor(Math.log10(value) + 1e-9);
  const [least, greatest] = [ticks[0], ticks.at(-1)];
  const digits = power(Math.max(-least, greatest)) - power(ticks[1] - least) + 1;
  return { ticks, digits: Math.min(15, Math.max(3, digits)), place: (value) => (value - least) / (greatest - least) };
}

const belowAll = 0.1; // the part of a logarithmic axis that is below its least value, where others are 0 or less

// logAxis is like valueAxis, but gives each factor the same space. least is the smallest positive value. If others is
// set, values of 0 or less are placed at the bottom, labelled 0.
export function logAxis(least, greatest, count, steps, others) {
  const near = greatest < 1.5 * least ? valueAxis(least, greatest, count, steps) : null;
  const fine = near?.ticks ?? roundValues(least, greatest, [1, 2, 5], steps);
  const from = near?.ticks[0] ?? fine.findLast((value) => value <= least) ?? least;
  const to = near?.ticks.at(-1) ?? fine.find((value) => value >= greatest) ?? greatest;
  const span = Math.log(to) - Math.log(from);
  const apart = near === null ? Math.exp(span / count) : 1; // the least factor between two labels
  let last = 0;
  const ticks = (steps === undefined && apart > 2 ? roundValues(least, greatest, [1]) : fine)
    .filter((value) => value >= from && value <= to && value >= last * apart * 0.999 && (last = value));
  const bottom = others ? belowAll : 0;
  const place = (value) => (value > 0 ? bottom + ((1 - bottom) * (Math.log(value) - Math.log(from))) / span : 0);
  return { ticks: others ? [0, ...ticks] : ticks, digits: near?.digits ?? 3, place };
}

// roundValues returns the factors times each power of ten around two values, and from the least of steps on these.
function roundValues(least, greatest, factors, steps = [Infinity]) {
  const first = Math.floor(Math.log10(least));
  const powers = Array.from({ length: Math.ceil(Math.log10(greatest)) - first + 1 }, (_, i) => first + i);
  const round = powers.flatMap((power) => factors.map((factor) => Number(`${factor}e${power}`)));
  return [...round.filter((value) => value > 0 && value < steps[0]), ...steps.filter(Number.isFinite)];
}

const timeSteps = [1, 2, 5, 10, 15, 30].map((n) => n * units.s)
  .concat([1, 2, 5, 10, 15, 30].map((n) => n * units.m), [1, 2, 3, 6, 12].map((n) => n * units.h),
    [1, 2, 3, 7, 14, 30, 90, 365, 730, 3650].map((n) => n * units.d));

// timeAxis returns the labelled times between from and to, at round times of the zone in use, and the step between them.
export function timeAxis(from, to, count) {
  const step = timeSteps.find((s) => (to - from) / s <= count) ?? timeSteps.at(-1);
  const ticks = [];
  const last = shownAt(to);
  for (let shown = Math.ceil(shownAt(from) / step) * step; shown <= last; shown += step) ticks.push(whenShown(shown));
  return { ticks, step };
}
