// Axes: which values and times get a label.

import { windowAt } from "../base/calendar.js";
import { units } from "../base/format.js";
import { shownAt, whenShown } from "../base/zone.js";

// niceStep returns the least of steps that divides span into at most count parts; without one it is 1, 2 or 5 times a
// power of ten.
function niceStep(span, count, steps) {
  const rough = span / count;
  const listed = steps?.find((step) => step >= rough * 0.999);
  if (listed !== undefined && rough > steps[0] / 2) return listed;
  const power = 10 ** Math.floor(Math.log10(rough));
  return [1, 2, 5, 10].map((m) => m * power).find((step) => step >= rough * 0.999);
}

const spanMin = 0.05; // of the values' size, so that noise does not fill a chart
const hour = 3600;

// valueAxis returns the labelled values of a vertical axis (ticks), the distance between them (step), the significant
// digits that tell them apart, and place(value): 0 at the bottom, 1 at the top. The options are:
//   steps     the distances to choose from, if the unit has its own
//   whole     the value of 100 %, if the unit has one
//   dates     whether the values are Unix times, for which 0 means nothing
//   min, max  ends that the user has set
export function valueAxis(least, greatest, count, { steps, whole, dates, min, max } = {}) {
  const [low, high] = dates ? dateRange(least, greatest) : honestRange(least, greatest, whole);
  const room = (end) => Math.abs(end) || 1; // if all values are beyond the one end that is set
  const from = min ?? (low >= max ? max - room(max) : low);
  const to = max ?? (high <= from ? from + room(from) : high);
  const step = niceStep(to - from, count, steps);
  const first = min === undefined ? Math.floor(from / step + 1e-9) : Math.ceil(from / step - 1e-9);
  const last = max === undefined ? Math.ceil(to / step - 1e-9) : Math.floor(to / step + 1e-9);
  const ticks = Array.from({ length: last - first + 1 }, (_, i) => Number(((first + i) * step).toPrecision(15)));
  const [bottom, top] = [min ?? ticks[0], max ?? ticks.at(-1)];
  const power = (value) => Math.floor(Math.log10(value) + 1e-9);
  const digits = Math.min(15, Math.max(3, power(Math.max(-bottom, top)) - power(step) + 1));
  return { ticks, step, digits, place: (value) => (value - bottom) / (top - bottom) };
}

// honestRange returns the values that an axis must cover. It starts at 0 for a percentage, for a constant, and where 0
// is near. It grows only towards 0, so it suggests no values that cannot occur, such as 110 %.
function honestRange(least, greatest, whole) {
  if (!Number.isFinite(least) || (least === 0 && greatest === 0)) return [0, whole ?? 1];
  if (least < 0 && greatest <= 0) return honestRange(-greatest, -least, whole).map((end) => -end).reverse();
  if (least < 0) return [least, greatest];
  if (whole !== undefined) return [0, greatest > whole / 2 ? Math.max(whole, greatest) : greatest];
  if (least < greatest / 2 || greatest - least <= greatest * 1e-13) return [0, greatest];
  return [Math.min(least, greatest * (1 - spanMin)), greatest];
}

const dateRange = (least, greatest) => (greatest - least < 1 ? [least - hour, greatest + hour] : [least, greatest]);

const belowAll = 0.1; // the part of a logarithmic axis that is below its least value, where others are 0 or less

// logAxis is like valueAxis, but gives each factor the same space. low is the smallest positive value. If others is
// set, values of 0 or less are placed at the bottom, labelled 0. min and max count only if they are positive.
export function logAxis(low, high, count, { steps, others, min, max } = {}) {
  const least = min > 0 ? min : Math.min(low, max > 0 ? max / 2 : low);
  const greatest = max > 0 ? max : Math.max(high, min > 0 ? min * 2 : high);
  const isNear = greatest < 1.5 * least; // and so has no round values of its own
  const near = isNear ? valueAxis(Math.min(least, greatest * (1 - spanMin)), greatest, count, { steps }) : null;
  const fine = near?.ticks ?? roundValues(least, greatest, [1, 2, 5], steps);
  const from = min > 0 ? min : near?.ticks[0] ?? fine.findLast((value) => value <= least) ?? least;
  const to = max > 0 ? max : near?.ticks.at(-1) ?? fine.find((value) => value >= greatest) ?? greatest;
  const span = Math.log(to) - Math.log(from);
  const apart = near === null ? Math.exp(span / count) : 1; // the least factor between two labels
  const ticks = [];
  for (const value of steps === undefined && apart > 2 ? roundValues(least, greatest, [1]) : fine) {
    if (value >= from && value <= to && value >= (ticks.at(-1) ?? 0) * apart * 0.999) ticks.push(value);
  }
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

const month = 30 * units.d;
const meanMonth = 365 * units.d / 12;
const timeSteps = [1, 2, 5, 10, 15, 30].map((n) => n * units.s)
  .concat([1, 2, 5, 10, 15, 30].map((n) => n * units.m), [1, 2, 3, 6, 12].map((n) => n * units.h),
    [1, 2, 3, 7, 14, 30, 60, 90, 180, 365, 730, 3650].map((n) => n * units.d));

// timeAxis returns the labelled times between from and to, at round times of the zone in use, and the step between them.
export function timeAxis(from, to, count) {
  const step = timeSteps.find((s) => (to - from) / s <= count) ?? timeSteps.at(-1);
  if (step >= month) return { ticks: monthStarts(from, to, Math.round(step / meanMonth)), step };
  const ticks = [];
  const last = shownAt(to);
  for (let shown = Math.ceil(shownAt(from) / step) * step; shown <= last; shown += step) ticks.push(whenShown(shown));
  return { ticks, step };
}

// monthStarts returns the start of every nth month between from and to, counted from a January.
function monthStarts(from, to, n) {
  const year = new Date(shownAt(from)).getUTCFullYear();
  const starts = [];
  for (let months = -(12 * year % n); Date.UTC(year, months) <= shownAt(to); months += n) {
    starts.push(whenShown(Date.UTC(year, months)));
  }
  return starts.filter((start) => start >= from);
}

// windowAxis returns at most count evenly spaced windows between from and to, whose bars get a label. It returns null
// if there are so many that timeAxis serves better.
export function windowAxis(from, to, count, window) {
  if (window === "1w" && to - from > 6 * month) return null; // the labels of weeks have no year
  const all = [];
  for (let time = from; time < to; time = all.at(-1).end) {
    if (all.length >= 7 * count) return null;
    all.push(windowAt(time, window));
  }
  return all.filter((_, i) => i % Math.ceil(all.length / count) === 0);
}
