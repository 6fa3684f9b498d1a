// What a chart draws: its axes and lines. A unit has an axis of its own, the first on the left and others on the right.

import { dateTick, tick } from "./format.js";
import { lineStyle } from "./palette.js";
import { logAxis, timeAxis, valueAxis } from "./scale.js";
import { isDate, stepsOf, wholeOf, withUnit } from "./unit.js";

const margin = { top: 10, side: 2, bottom: 28, label: 46 }; // label: at least, left of the plot
const overhang = 4; // of lines and dots beyond the plot
const toLabel = 10; // from the plot to the labels of an axis

export class Plot {
  // pen draws on a canvas of width and height. span has the options of Chart.show, styles are the numbers from
  // slotsOf, and isHidden(line) reports which lines are omitted.
  constructor(pen, { width, height, data, span, styles, palette, isHidden }) {
    Object.assign(this, { pen, data, span, styles, palette, top: margin.top, height: height - margin.top - margin.bottom });
    this.shown = data.lines.filter((line) => !isHidden(line));
    const units = [...new Set((this.shown.length > 0 ? this.shown : data.lines).map((line) => line.unit))];
    this.axes = (units.length > 0 ? units : [undefined]).map((unit, i) => this.axisOf(unit, i === 0 ? span : {}));
    const [first, ...others] = this.axes;
    this.left = Math.max(margin.label, first.space);
    this.width = width - this.left - margin.side - others.reduce((sum, { space }) => sum + space, 0);
    first.at = this.left;
    others.reduce((at, axis) => { axis.at = at; return at + axis.space; }, this.left + this.width);
  }

  get right() {
    return this.left + this.width;
  }

  // axisOf makes the axis of a unit. Only the first has a threshold and ends that the user has set.
  axisOf(unit, { limit = null, min, max }) {
    const lines = this.shown.filter((line) => line.unit === unit);
    const { least, greatest, above } = extremes([...lines, { values: [limit] }]);
    const dates = isDate(greatest, unit);
    const log = this.span.log && greatest > 0 && !dates;
    const count = Math.max(2, Math.floor(this.height / 45));
    const options = { steps: stepsOf(unit), whole: wholeOf(unit), dates, others: least <= 0, min, max };
    const axis = log ? logAxis(above, greatest, count, options) : valueAxis(least, greatest, count, options);
    const labels = axis.ticks.map((value) => {
      if (dates) return dateTick(value * 1000, axis.step * 1000);
      return log && value === 0 ? "≤ 0" : withUnit(value, unit, axis.digits + (options.steps === undefined ? 0 : 1));
    });
    const space = toLabel + 4 + Math.ceil(Math.max(0, ...labels.map((text) => this.pen.measureText(text).width)));
    return { ...axis, unit, labels, space };
  }

  axis(line) {
    return this.axes.find((axis) => axis.unit === line.unit) ?? this.axes[0];
  }

  // x places a window that began before the range at the left edge.
  x(time) {
    return this.left + Math.max(0, (time - this.span.from) / (this.span.to - this.span.from)) * this.width;
  }

  timeAt(x) {
    return this.span.from + ((x - this.left) / this.width) * (this.span.to - this.span.from);
  }

  y(value, line) {
    return this.top + (1 - this.axis(line).place(value)) * this.height;
  }

  // covers reports whether a value is on its axis, which min and max may have cut.
  covers(value, line) {
    return Math.abs(this.axis(line).place(value) - 0.5) <= 0.5001;
  }

  style(index) {
    return lineStyle(this.palette, this.styles[index]);
  }

  drawAxes() {
    const { pen } = this;
    pen.strokeStyle = this.palette.grid;
    pen.fillStyle = this.palette.soft;
    pen.textBaseline = "middle";
    this.axes.forEach((axis, i) => {
      pen.textAlign = i === 0 ? "right" : "left";
      axis.ticks.forEach((value, j) => {
        const y = Math.round(this.top + (1 - axis.place(value)) * this.height) + 0.5;
        if (i === 0) stroke(pen, [[this.left, y], [this.right, y]]);
        pen.fillText(axis.labels[j], axis.at + (i === 0 ? -toLabel : toLabel), y);
      });
    });
    const { ticks, step } = timeAxis(this.span.from, this.span.to, Math.max(2, Math.floor(this.width / 80)));
    if (this.span.limit !== undefined) {
      const y = this.top + (1 - this.axes[0].place(this.span.limit)) * this.height;
      pen.strokeStyle = this.palette.limit;
      pen.setLineDash([6, 4]);
      stroke(pen, [[this.left, y], [this.right, y]]);
      pen.setLineDash([]);
    }
    pen.textAlign = "center";
    pen.textBaseline = "top";
    for (const time of ticks) pen.fillText(tick(time, step), Math.min(this.x(time), this.right - 18), this.top + this.height + 11);
  }

  // drawLine leaves a gap where values are missing, and draws a lone one as a dot. The way to a sum over a partial
  // window is pale, so that it does not look like a drop.
  drawLine(pen, index, width) {
    const { times, lines } = this.data;
    const line = lines[index];
    const { color, dash } = this.style(index);
    pen.save();
    pen.beginPath();
    pen.rect(0, this.top - overhang, this.right + overhang, this.height + 2 * overhang);
    pen.clip();
    pen.strokeStyle = pen.fillStyle = color;
    pen.lineWidth = width;
    pen.lineJoin = "round";
    pen.setLineDash(dash);
    pen.beginPath();
    const gap = 2.01 * line.reach; // a value that came a little late is none
    const isPale = (i) => line.additive && line.partial.includes(times[i]);
    let pale = false;
    const dots = [];
    let last = -1; // the time before that has a value
    let drawn = true; // whether that is part of a line
    const dot = () => drawn || last < 0 || dots.push([this.x(times[last]), this.y(line.values[last], line)]);
    for (let i = 0; i < line.values.length; i++) {
      if (line.values[i] === null) continue;
      const joined = last >= 0 && times[i] - times[last] <= gap;
      if (!joined) dot();
      if (joined && pale !== Boolean(isPale(last) || isPale(i))) {
        pen.stroke();
        pale = !pale;
        pen.globalAlpha = pale ? 0.3 : 1;
        pen.beginPath();
        pen.moveTo(this.x(times[last]), this.y(line.values[last], line));
      }
      pen[joined ? "lineTo" : "moveTo"](this.x(times[i]), this.y(line.values[i], line));
      drawn = joined;
      last = i;
    }
    dot();
    pen.stroke();
    for (const [x, y] of dots) fillDot(pen, x, y, dots.length === 1 ? 4 : 2);
    pen.restore();
  }
}

// extremes returns the least and the greatest value, and the least above 0.
function extremes(lines) {
  let [least, greatest, above] = [Infinity, -Infinity, Infinity];
  for (const { values } of lines) {
    for (const value of values) {
      if (value === null) continue;
      if (value < least) least = value;
      if (value > greatest) greatest = value;
      if (value > 0 && value < above) above = value;
    }
  }
  return { least, greatest, above };
}

export function fillDot(pen, x, y, radius) {
  pen.beginPath();
  pen.arc(x, y, radius, 0, 2 * Math.PI);
  pen.fill();
}

export function stroke(pen, points) {
  pen.lineWidth = 1;
  pen.beginPath();
  points.forEach(([x, y], i) => (i === 0 ? pen.moveTo(x, y) : pen.lineTo(x, y)));
  pen.stroke();
}
