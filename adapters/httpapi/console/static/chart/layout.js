// @ts-check
// The bars or areas of the series that a chart shows, as its axes and its tooltip need them. Plain lines have none.

import { windowAt } from "../base/calendar.js";
import { wholeOf } from "../base/unit.js";
import { valueNear } from "../query/lines.js";
import { areasOf, barsOf, calendarWindows } from "./shapes.js";

/**
 * @typedef {import("./shapes.js").Line &
 *   { name: string, mirrored?: boolean, unstacked?: boolean, isOthers?: boolean, earlier?: Line }} Line
 * @typedef {import("./shapes.js").Piece} Piece
 */

const collator = new Intl.Collator("en", { numeric: true });

/** @type {(a: Line, b: Line) => number} an order that no refresh changes */
const stackOrder = (a, b) =>
  (a.query ?? 0) - (b.query ?? 0) || Number(a.isOthers ?? 0) - Number(b.isOthers ?? 0) ||
  collator.compare(a.name, b.name);

/** @param {number} time */
const covering = (time) => (/** @type {Piece | null} */ bar) => bar !== null && bar.start <= time && time < bar.end;

/**
 * signOf returns -1 for a line that is drawn below the axis, as outgoing traffic often is.
 * @param {Line} line
 */
export const signOf = ({ mirrored }) => (mirrored ? -1 : 1);

/** @param {Line} line */
const drawnValues = (line) => line.values.map((value) => value && signOf(line) * value);

/**
 * scaleToWhole replaces the values of lines with their shares of the total. The last times of queries may differ.
 * @param {number[]} times
 * @param {Line[]} lines
 */
function scaleToWhole(times, lines) {
  const totals = times.map((_, i) => totalOf(lines.map((line) => Math.abs(valueNear(line, times, i) ?? 0))));
  for (const line of lines) {
    line.values = line.values.map((value, i) => value && (wholeOf(line.unit) ?? 1) * value / totals[i]);
  }
}

export class Layout {
  /** @type {Map<Line, (Piece | null)[]>} */
  #pieces = new Map();
  /** @type {(Piece | null)[]} one of the bars of each time */
  #periods = [];
  #stacked;
  #shares;
  #units;

  /**
   * @param {number[]} times
   * @param {Line[]} lines
   * @param {{ bars?: boolean, stacked?: boolean, shares?: boolean }} options
   */
  constructor(times, lines, { bars = false, stacked = false, shares = false }) {
    this.#stacked = stacked;
    this.#shares = shares;
    this.#units = [...new Set(lines.map(({ unit }) => unit))];
    this.isFilled = bars || stacked;
    this.lines = this.isFilled ? [...lines].sort(stackOrder) : lines;
    const earlier = lines.flatMap((line) => line.earlier ?? []);
    /** @type {Layout | undefined} that of the earlier period of a comparison, which has its own stacks */
    this.earlier = earlier.length > 0 ? new Layout(times, earlier, { bars, stacked, shares }) : undefined;
    if (!this.isFilled) return;
    const filled = this.lines.filter(({ unstacked }) => !(stacked && unstacked));
    const drawn = filled.map((line) => ({ ...line, values: drawnValues(line) }));
    if (shares) scaleToWhole(times, drawn);
    /** @type {(Piece | null)[][]} */
    const pieces = bars ? barsOf(times, drawn, { stacked }) : areasOf(times, drawn);
    this.#pieces = new Map(filled.map((line, i) => [line, pieces[i]]));
    if (!bars) return;
    this.#periods = times.map((_, i) =>
      pieces.find((own) => own[i] !== null)?.[i] ?? this.earlier?.periodAt(i) ?? null);
    const known = this.#periods.flatMap((bar) => bar ?? []);
    /** The calendar window that each bar covers, if there is one. */
    this.calendar = calendarWindows.find((window) => known.length > 0 && known.every((bar) => isWindow(bar, window)));
  }

  /**
   * fills reports whether a line has bars or an area. One that is left out of a stack, such as its limit, has not.
   * @param {Line} line
   */
  fills(line) {
    return this.#pieces.has(line);
  }

  /** @param {Line} line */
  piecesOf(line) {
    return this.#pieces.get(line) ?? [];
  }

  /**
   * tipsOf returns the values that the axis of a line must cover.
   * @param {Line} line
   */
  tipsOf(line) {
    if (!this.fills(line)) return drawnValues(line);
    const top = this.#shares ? wholeOf(line.unit) ?? 1 : Infinity; // rounded shares can add up to more than the whole
    return this.piecesOf(line).map((piece) => piece && Math.min(top, piece.tip));
  }

  /**
   * laneOf returns the place of a line's bars among those that stand side by side. Its earlier bars have the lane
   * before it.
   * @param {Line} line
   */
  laneOf(line) {
    const place = this.#stacked ? this.#units.indexOf(line.unit) : this.lines.indexOf(line);
    const { length } = this.#stacked ? this.#units : this.lines;
    return this.earlier === undefined ? { lane: place, lanes: length } : { lane: 2 * place + 1, lanes: 2 * length };
  }

  /**
   * widen returns a time range that cuts none of its bars.
   * @param {TimeRange} range
   */
  widen({ from, to }) {
    return { from: this.#periods.find(covering(from))?.start ?? from, to: this.#periods.find(covering(to))?.end ?? to };
  }

  /**
   * barAt returns the index of the time whose bars cover a time, or null.
   * @param {number} time
   */
  barAt(time) {
    const index = this.#periods.findIndex(covering(time));
    return index < 0 ? null : index;
  }

  /**
   * periodAt returns the start and the end of the bars of a time, if it has any.
   * @param {number} index
   * @returns {Piece | undefined}
   */
  periodAt(index) {
    return this.#periods[index] ?? undefined;
  }

  /**
   * piecesAt returns what each line shows at a time. The days of one query may be local, and those of another UTC.
   * @param {number} index
   */
  piecesAt(index) {
    const bar = this.periodAt(index);
    return new Map([...this.#pieces].map(([line, own]) => [line, bar ? own.find(covering(bar.start)) : own[index]]));
  }
}

/**
 * @param {Piece} bar
 * @param {string} window
 */
function isWindow(bar, window) {
  const { start, end } = windowAt(bar.start, window);
  return start === bar.start && end === bar.end;
}

/**
 * totalOf adds values. Those that cancel out give 0, and not their rounding error.
 * @param {number[]} values
 */
export function totalOf(values) {
  const total = values.reduce((sum, value) => sum + value, 0);
  return values.some((value) => Math.abs(total) < 1e-14 * Math.abs(value)) ? 0 : total;
}
