// What a chart draws: its axes, series and thresholds. A unit has an axis of its own, the first on the left and others
// on the right.

import { dateTick, tick, windowTick } from "../base/format.js";
import { isDate, stepsOf, wholeOf, withUnit } from "../base/unit.js";
import { isUnsettled } from "../query/lines.js";
import { paintArea, paintBars } from "./fills.js";
import { Layout } from "./layout.js";
import { lineStyle } from "./palette.js";
import { logAxis, timeAxis, valueAxis, windowAxis } from "./scale.js";

const margin = { top: 10, side: 2, bottom: 28, label: 46 }; // label: at least, left of the plot
const overhang = 4; // of lines and dots beyond the plot
const toLabel = 10; // from the plot to the labels of an axis
const labelHeight = 14;
const labelGap = 8;
const categoryLabelMin = 48; // the width to which a name is shortened at most
const categoryLengthMax = 100;
const earlierOpacity = { usual: 0.38, onAreas: 0.75 };
const unsettledLine = { opacity: 0.5, dash: [2, 3] };

export class Plot {
  // pen draws on a canvas of width and height. span has the options of Chart.show, styles are the numbers from
  // slotsOf, and isHidden(line) reports which lines are omitted.
  constructor(pen, { width, height, data, span, styles, palette, isHidden }) {
    Object.assign(this, { pen, data, span, styles, palette, top: margin.top, height: height - margin.top - margin.bottom });
    this.shown = data.lines.filter((line) => !isHidden(line));
    this.layout = new Layout(data.times, this.shown, span);
    this.span = { ...span, ...this.layout.widen(span) };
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

  // axisOf makes the axis of a unit. Only the first has a limit and ends that the user has set.
  axisOf(unit, { limit = null, min, max }) {
    const lines = this.shown.filter((line) => line.unit === unit);
    const boundaries = unit === this.data.unit ? this.span.boundaries ?? [] : [];
    const marked = [limit, ...boundaries.map(({ value }) => value), this.layout.isFilled && !this.span.log ? 0 : null];
    const earlier = lines.filter((line) => line.earlier).map((line) => this.layout.earlier.tipsOf(line.earlier));
    const { least, greatest, above } = extremes([...lines.map((line) => this.layout.tipsOf(line)), ...earlier, marked]);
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
    return { ...axis, unit, labels, space, boundaries };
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

  // draw paints a stack from its top, so that the outline of a series of zeros does not cover the one below it.
  draw() {
    this.drawAxes();
    const indexes = new Map(this.data.lines.map((line, i) => [line, i]));
    const { lines, isFilled } = this.layout;
    if (!isFilled) this.drawThresholds(); // below lines, which may lie exactly on one, as up does
    for (const line of isFilled ? lines.toReversed() : lines) {
      this.drawSeries(this.pen, indexes.get(line), isFilled ? 1.2 : 1.7);
    }
    if (isFilled) this.drawThresholds();
    this.labelThresholds();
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
    pen.textAlign = "center";
    pen.textBaseline = "top";
    for (const [time, text] of this.timeLabels()) {
      const x = Math.min(this.x(time), this.right - pen.measureText(text).width / 2);
      pen.fillText(text, x, this.top + this.height + 11);
    }
  }

  // timeLabels returns times with their texts. The name of a day or a month stands below the middle of its bar.
  timeLabels() {
    const { from, to } = this.span;
    const { calendar } = this.layout;
    if (this.span.categories) return this.categoryLabels();
    const count = Math.max(2, Math.floor(this.width / 80));
    const windows = calendar && windowAxis(from, to, count, calendar);
    if (windows) return windows.map(({ start, end }) => [(start + end) / 2, windowTick(start, calendar)]);
    const { ticks, step } = timeAxis(from, to, count);
    return ticks.map((time) => [time, tick(time, step)]);
  }

  // categoryLabels shortens long names, and skips some if even short ones do not fit.
  categoryLabels() {
    const { categories, from, to } = this.span;
    const widthOf = (text) => this.pen.measureText(text).width + labelGap;
    const needed = Math.min(categoryLabelMin, Math.max(...categories.map(widthOf)));
    const every = Math.ceil(needed / (this.width / categories.length));
    const room = every * this.width / categories.length;
    return categories.flatMap((name, i) => {
      if (i % every !== 0) return [];
      let text = name.slice(0, categoryLengthMax);
      while (text.length > 1 && widthOf(text === name ? text : `${text}…`) > room) text = text.slice(0, -1);
      return [[from + (i + 0.5) * (to - from) / categories.length, text === name ? text : `${text}…`]];
    });
  }

  // hasUnsettled reports whether a value is drawn as partial.
  get hasUnsettled() {
    return this.shown.some((line) => this.data.times.some((time, i) => line.values[i] !== null && isUnsettled(line, time)));
  }

  // thresholds returns those that are within their axis, from the bottom up.
  thresholds() {
    const axis = this.axis(this.data);
    return axis.boundaries.filter(({ value }) => this.covers(value, axis)).map(({ value, level, side }) =>
      ({ level, y: this.y(value, axis), text: ` ${level} ${side} ${withUnit(value, axis.unit, 6)} ` }));
  }

  drawThresholds() {
    const { pen, palette, span: { limit } } = this;
    const ofRule = limit === undefined ? [] : [{ level: "critical", y: this.y(limit, this.axes[0]) }];
    for (const { level, y } of [...ofRule, ...this.thresholds()]) {
      const ends = [this.left, this.right].map((x) => [x, Math.round(y) + 0.5]);
      pen.strokeStyle = palette.page; // between the dashes, which a bar of their colour would hide
      stroke(pen, ends);
      pen.strokeStyle = palette.levels[level];
      pen.setLineDash([6, 4]);
      stroke(pen, ends);
      pen.setLineDash([]);
    }
  }

  // labelThresholds writes at the left, where it covers the oldest values. Close labels stand side by side.
  labelThresholds() {
    const { pen, palette } = this;
    pen.textAlign = "left";
    pen.textBaseline = "middle";
    let before = { y: Infinity };
    for (const { level, y, text } of this.thresholds()) {
      const x = (before.y - y < labelHeight ? before.right : this.left) + toLabel;
      const { width } = pen.measureText(text);
      pen.fillStyle = palette.page;
      pen.fillRect(x, y - labelHeight / 2, width, labelHeight);
      pen.fillStyle = palette.levels[level];
      pen.fillText(text, x, y);
      before = { y, right: x + width };
    }
  }

  // drawSeries draws the unsettled value of a partial window hatched or pale, so that it does not look like a drop.
  drawSeries(pen, index, width) {
    const { times, lines } = this.data;
    const line = lines[index];
    const { color, dash } = this.style(index);
    pen.save();
    pen.beginPath();
    const beyond = this.layout.isFilled ? 1 : overhang;
    pen.rect(0, this.top - beyond, this.right + beyond, this.height + 2 * beyond);
    pen.clip();
    pen.strokeStyle = pen.fillStyle = color;
    pen.lineWidth = width;
    pen.lineJoin = "round";
    pen.setLineDash(dash);
    if (line.earlier !== undefined) this.drawEarlier(pen, line);
    const isPale = (i) => isUnsettled(line, times[i]);
    const frame = { x: (time) => this.x(time), y: (value) => this.y(value, line), isPale };
    if (!this.layout.fills(line)) this.drawLine(pen, { ...line, values: this.layout.tipsOf(line) }, isPale);
    else if (this.span.bars) paintBars(pen, this.layout.piecesOf(line), frame, this.layout.laneOf(line));
    else paintArea(pen, this.layout.piecesOf(line), frame, times);
    pen.restore();
  }

  // drawEarlier draws the earlier period of a line lighter: bars beside its own, and of an area only the outline.
  drawEarlier(pen, line) {
    const { earlier } = line;
    const layout = this.layout.earlier;
    const isPale = (i) => isUnsettled(earlier, this.data.times[i]);
    pen.save();
    pen.globalAlpha = this.span.stacked && !this.span.bars ? earlierOpacity.onAreas : earlierOpacity.usual;
    if (this.span.bars && layout.fills(earlier)) {
      const { lane, lanes } = this.layout.laneOf(line);
      const frame = { x: (time) => this.x(time), y: (value) => this.y(value, line), isPale };
      paintBars(pen, layout.piecesOf(earlier), frame, { lane: lane - 1, lanes });
    } else this.drawLine(pen, { ...earlier, values: layout.tipsOf(earlier) }, isPale);
    pen.restore();
  }

  // drawLine leaves a gap where values are missing, and draws a lone one as a dot. Among bars it joins their middles.
  drawLine(pen, line, isPale) {
    const times = this.span.bars ? this.data.times.map((time) => time + (line.step ?? 0) / 2) : this.data.times;
    const { globalAlpha } = pen;
    const dash = pen.getLineDash();
    pen.beginPath();
    const gap = 2.01 * line.reach; // a value that came a little late is none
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
        pen.globalAlpha = globalAlpha * (pale ? unsettledLine.opacity : 1);
        pen.setLineDash(pale ? unsettledLine.dash : dash);
        pen.beginPath();
        pen.moveTo(this.x(times[last]), this.y(line.values[last], line));
      }
      pen[joined ? "lineTo" : "moveTo"](this.x(times[i]), this.y(line.values[i], line));
      drawn = joined;
      last = i;
    }
    dot();
    pen.stroke();
    pen.globalAlpha = globalAlpha;
    for (const [x, y] of dots) fillDot(pen, x, y, dots.length === 1 ? 4 : 2);
  }
}

// extremes returns the least and the greatest value, and the least above 0.
function extremes(lists) {
  let [least, greatest, above] = [Infinity, -Infinity, Infinity];
  for (const values of lists) {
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
