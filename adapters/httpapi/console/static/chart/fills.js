// @ts-check
// Paints the bars and areas of shapes.js, with the colour, opacity and dashes that the pen has.

/**
 * @typedef {object} Frame
 * @property {(time: number) => number} x
 * @property {(value: number) => number} y
 * @property {(index: number) => boolean} isPale whether a value may be too low, because its window is partial
 */

const opacity = { bar: 0.9, area: 0.5, hatched: 0.12 };
const hatchDistance = 6;
const paleness = 0.5;
const gapShare = 0.16; // of a window's width, between its bars and those of the next
const outlinedWidthMin = 4;

/**
 * paintBars gives each bar at least a pixel, which tells a total of 0 from a window without samples.
 * @param {CanvasRenderingContext2D} pen
 * @param {(import("./shapes.js").Piece | null)[]} bars
 * @param {Frame} frame
 * @param {{ lane: number, lanes: number }} place among the bars that stand side by side in a window
 */
export function paintBars(pen, bars, { x, y, isPale }, { lane, lanes }) {
  const isDashed = pen.getLineDash().length > 0; // another series has the same colour
  const { globalAlpha } = pen;
  pen.lineWidth = 1;
  bars.forEach((bar, i) => {
    if (bar === null || (bar.value === 0 && bar.base !== 0)) return;
    const whole = x(bar.end) - x(bar.start);
    if (whole === 0) return; // before the time range
    const gap = whole < outlinedWidthMin ? 0 : Math.max(1, gapShare * whole);
    const edge = (/** @type {number} */ n) => Math.round(x(bar.start) + gap / 2 + n * (whole - gap) / lanes);
    const left = edge(lane);
    const width = Math.max(1, edge(lane + 1) - left);
    const [top, bottom] = [bar.base, bar.tip].map((value) => Math.round(y(value))).sort((a, b) => a - b);
    const height = Math.max(1, bottom - top);
    const isHatched = isPale(i) && width >= outlinedWidthMin;
    const fill = isHatched ? opacity.hatched : (isDashed ? opacity.area : opacity.bar) * (isPale(i) ? paleness : 1);
    pen.globalAlpha = globalAlpha * fill;
    pen.fillRect(left, bottom - height, width, height);
    pen.globalAlpha = globalAlpha;
    if (isHatched) hatch(pen, { left, top: bottom - height, width, height });
    if (isDashed && width >= outlinedWidthMin) pen.strokeRect(left + 0.5, top + 0.5, width - 1, height - 1);
  });
}

/**
 * hatch tells a partial bar from one of the period before, which is pale.
 * @param {CanvasRenderingContext2D} pen
 * @param {{ left: number, top: number, width: number, height: number }} box
 */
function hatch(pen, { left, top, width, height }) {
  pen.save();
  pen.setLineDash([]);
  pen.beginPath();
  pen.rect(left, top, width, height);
  pen.clip();
  pen.lineWidth = 1.6;
  // An axis that the user has cut can make a bar far higher than the canvas.
  const end = Math.min(top + height, pen.canvas.height) + width;
  for (let y = Math.max(top, 0); y < end; y += hatchDistance) {
    pen.moveTo(left, y);
    pen.lineTo(left + width, y - width);
  }
  pen.stroke();
  pen.restore();
}

/**
 * @param {CanvasRenderingContext2D} pen
 * @param {(import("./shapes.js").Slice | null)[]} slices
 * @param {Frame} frame
 * @param {number[]} times
 */
export function paintArea(pen, slices, { x, y, isPale }, times) {
  /** @type {{ pale: boolean, points: { time: number, base: number, tip: number }[] }[]} */
  const runs = [];
  slices.forEach((slice, i) => {
    if (slice === null) return;
    const { start, end, left, right, base, tip, continues } = slice;
    if (!continues || isPale(i) !== isPale(i - 1)) runs.push({ pale: isPale(i), points: [] });
    runs.at(-1)?.points.push({ time: start, ...left }, { time: times[i], base, tip }, { time: end, ...right });
  });
  for (const { pale, points } of runs) {
    pen.beginPath();
    for (const { time, tip } of points) pen.lineTo(x(time), y(tip));
    pen.globalAlpha = pale ? paleness : 1;
    pen.stroke();
    for (const { time, base } of points.reverse()) pen.lineTo(x(time), y(base));
    pen.globalAlpha *= opacity.area;
    pen.fill();
  }
}
