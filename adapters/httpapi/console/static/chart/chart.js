// A chart on two canvases: the lines below, what follows the pointer above, so that moving it redraws no line.

import { moment, period } from "../base/format.js";
import { inTable } from "../base/unit.js";
import { bothPeriods, valueNear } from "../query/lines.js";
import { announce, el } from "../widgets/dom.js";
import { signOf, totalOf } from "./layout.js";
import { Markers } from "./markers.js";
import { lineMark, lineStyle, neutralSlot, palette, slotsOf } from "./palette.js";
import { Plot, fillDot, stroke } from "./plot.js";

export const noLines = { times: [], lines: [] };

const printRatio = 3; // pixels of the canvas for one of the page

// axisEnds ignores an end that is not a number, and both if they leave no room.
function axisEnds(...ends) {
  const [min, max] = ends.map((end) => Number.parseFloat(end)).map((end) => (Number.isFinite(end) ? end : undefined));
  return min >= max ? {} : { min, max };
}

export class Chart {
  // onZoom(from, to) is called when a part was selected, onBack() when the chart is to go back.
  constructor({ onZoom, onBack }) {
    this.onZoom = (from, to) => this.span.categories || onZoom(from, to);
    this.markers = new Markers(() => this.point(null));
    this.base = el("canvas", { "aria-hidden": "true" });
    this.over = el("canvas", { "aria-hidden": "true" });
    this.tip = el("div", { class: "tip", hidden: true });
    this.root = el("div", {
      class: "chart", tabindex: "0", role: "application", "aria-roledescription": "chart", "aria-label": "No values yet",
      onpointermove: (e) => this.move(e), onpointerdown: (e) => this.press(e), onpointerup: (e) => this.release(e),
      onpointerleave: () => this.leave(), onpointercancel: () => { this.selection = null; this.leave(); },
      ondblclick: onBack, onkeydown: (e) => this.key(e), onblur: () => this.leave(),
    }, this.base, this.over, this.markers.root, this.tip);
    this.data = noLines;
    this.hidden = new Set(); // keys of lines
    this.slots = new Map(); // by key
    this.sorted = { by: "last", down: true }; // the table of the lines
    this.scrolled = 0; // the position in the list of the lines, which a refresh replaces
    this.cursor = null; // the index of the window whose values are shown
    this.emphasised = null; // the index of a line that stands out
    this.resizes = new ResizeObserver(() => this.draw());
    this.resizes.observe(this.root);
    this.theme = matchMedia("(prefers-color-scheme: dark)");
    this.repaint = () => this.draw();
    this.theme.addEventListener("change", this.repaint);
    document.addEventListener("theme-changed", this.repaint);
  }

  close() {
    this.resizes.disconnect();
    this.theme.removeEventListener("change", this.repaint);
    document.removeEventListener("theme-changed", this.repaint);
  }

  // style returns the colour and the dashes of a line.
  style(index) {
    return lineStyle(this.plot?.palette ?? palette(), this.styles[index]);
  }

  // write writes a value of a line, a little more exactly than its axis does.
  write(line, value) {
    if (line.decimals !== undefined) return inTable(value, line.unit, { decimals: line.decimals });
    return inTable(value, line.unit, Math.max(4, (this.plot?.axis(line).digits ?? 0) + 1));
  }

  isHidden(line) {
    return this.hidden.has(line.key);
  }

  // emphasise redraws one line above the others, which are dimmed. null ends that.
  emphasise(index) {
    this.emphasised = index;
    this.base.classList.toggle("pale", index !== null && this.data.lines.length > 1);
    this.point(this.cursor);
  }

  // show draws lines over the range from, …, to (milliseconds). log selects logarithmic axes, limit is a threshold to
  // mark, and min and max, as numbers or as in the URL, are the ends of the first axis. Each line keeps its style from
  // the previous data. bars, stacked and boundaries are those of drawingOf in look.js. categories replace the times;
  // see categories.js.
  show(data, { from, to, label, min, max, ...drawing }) {
    const cursor = data.times.findIndex((time) => time >= this.data.times[this.cursor]); // it stays at its time
    this.cursor = cursor < 0 ? null : cursor;
    this.data = data;
    this.span = { from, to, ...drawing, ...axisEnds(min, max) };
    this.styles = slotsOf(data.lines.map((line) => line.key), this.slots)
      .map((slot, i) => (data.lines[i].isOthers ? neutralSlot : slot));
    this.emphasised = null;
    this.base.classList.remove("pale");
    this.root.setAttribute("aria-label", label);
    this.draw();
  }

  // setMarkers draws vertical lines for markers, which are sorted by time.
  setMarkers(markers) {
    if (JSON.stringify(markers) === JSON.stringify(this.markers.all)) return;
    this.markers.all = markers;
    this.draw();
  }

  // plotOn returns the plot of the shown lines for a pen.
  plotOn(pen, width, height) {
    pen.font = `11.5px ${getComputedStyle(this.root).fontFamily}`;
    const { data, span, styles } = this;
    return new Plot(pen, { width, height, data, span, styles, palette: palette(), isHidden: (line) => this.isHidden(line) });
  }

  // draw fits the canvases to the page and draws everything.
  draw() {
    const { clientWidth: width, clientHeight: height } = this.root;
    if (width === 0 || this.span === undefined) return;
    const ratio = this.root.closest(".printing") ? printRatio : window.devicePixelRatio || 1;
    for (const canvas of [this.base, this.over]) {
      canvas.width = Math.round(width * ratio);
      canvas.height = Math.round(height * ratio);
      canvas.getContext("2d").scale(ratio, ratio);
    }
    const pen = this.base.getContext("2d");
    this.plot = this.plotOn(pen, width, height);
    this.plot.draw();
    this.markers.draw(pen, this.plot);
    this.point(this.cursor);
  }

  // point shows the values of all lines at the window with index cursor; null removes them.
  point(cursor) {
    this.cursor = cursor;
    if (this.plot === undefined) return;
    const pen = this.over.getContext("2d");
    pen.clearRect(0, 0, this.over.width, this.over.height);
    const time = this.data.times[cursor];
    this.tip.hidden = (time === undefined && !this.markers.active) || Boolean(this.selection);
    if (this.selection) this.drawSelection(pen);
    const line = this.data.lines[this.emphasised];
    if (line !== undefined && !this.isHidden(line)) this.plot.drawSeries(pen, this.emphasised, 2.4);
    if (time === undefined) {
      this.tip.replaceChildren(...this.markers.describe());
      if (this.markers.active) this.placeTip(this.markers.active.x);
      return;
    }
    const rows = this.rowsAt(cursor);
    const bar = this.plot.layout.periodAt(cursor);
    if (bar !== undefined) {
      const [left, right] = [bar.start, bar.end].map((end) => this.plot.x(end));
      pen.fillStyle = this.plot.palette.selection;
      pen.fillRect(left, this.plot.top, right - left, this.plot.height);
      const [own, ...others] = new Set(rows.map((row) => row.line.period));
      const last = Math.min(bar.end, rows[0]?.line.until);
      const title = own === undefined || others.length > 0 ? period(bar, this.plot.layout.calendar) :
        period({ start: last - own, end: last });
      this.fillTip(time, rows, (left + right) / 2, this.span.categories?.[cursor] ?? title);
      return;
    }
    const x = this.plot.x(time);
    pen.strokeStyle = this.plot.palette.soft;
    stroke(pen, [[Math.round(x) + 0.5, this.plot.top], [Math.round(x) + 0.5, this.plot.top + this.plot.height]]);
    for (const row of rows.filter(({ value, tip, line }) => value !== null && this.plot.covers(tip, line))) {
      pen.fillStyle = row.style.color;
      fillDot(pen, x, this.plot.y(row.tip, row.line), 3);
    }
    this.fillTip(time, rows, x, moment(time));
  }

  // rowsAt returns the values at a window from top to bottom, with the pixels that each covers in a stack. In a
  // comparison each has the earlier value, and one of the two may be null.
  rowsAt(cursor) {
    const { plot, data } = this;
    const pieces = new Map([...plot.layout.piecesAt(cursor), ...(plot.layout.earlier?.piecesAt(cursor) ?? [])]);
    const valueOf = (line) => {
      if (!pieces.has(line) || this.span.shares) return valueNear(line, data.times, cursor);
      return pieces.get(line) ? signOf(line) * pieces.get(line).value : null;
    };
    return data.lines.flatMap((line, i) => {
      const [value, earlier = null] = bothPeriods(line).map(valueOf);
      if ((value ?? earlier) === null || this.isHidden(line)) return [];
      const { tip = signOf(line) * (value ?? earlier), base = tip } = pieces.get(line) ?? {};
      const ends = [tip, this.span.stacked ? base : tip].map((end) => plot.y(end, line));
      return { line, value, earlier, tip, top: Math.min(...ends), bottom: Math.max(...ends), style: plot.style(i) };
    }).sort((a, b) => a.top - b.top || a.bottom - b.bottom);
  }

  // totals returns a row of the tooltip for each stack of several series.
  totals(rows) {
    if (!this.span.stacked) return [];
    const isWhole = !this.data.incomplete && this.plot.shown.length === this.data.lines.length;
    const filled = rows.filter(({ line }) => this.plot.layout.fills(line));
    const stacks = [...Map.groupBy(filled, ({ line }) => `${signOf(line)} ${line.unit}`).values()]
      .filter(({ length }) => length > 1);
    const sum = (values) => (values.every((value) => value === null) ? null : totalOf(values));
    return stacks.map((stack) => {
      const value = sum(stack.map((row) => row.value));
      const earlier = stack.every(({ line }) => line.earlier) ? sum(stack.map((row) => row.earlier)) : null;
      return el("div", { class: "total" }, el("span", {}, isWhole ? "Total" : "Total of those shown"),
        this.cells({ line: stack[0].line, value, earlier }));
    });
  }

  // cells returns the values in a row of the tooltip.
  cells({ line, value, earlier }) {
    const before = this.plot.layout.earlier && el("b", { class: "earlier" }, this.write(line, earlier));
    return [el("b", {}, this.write(line, value)), before];
  }

  fillTip(time, rows, x, title) {
    const distance = ({ top, bottom }) => Math.max(top - this.height, this.height - bottom);
    const near = this.height === undefined || rows.length < 2 ? null : rows.reduce((a, b) => (distance(b) < distance(a) ? b : a));
    const totals = this.totals(rows);
    const compared = this.plot.layout.earlier?.lines[0].label;
    // Of more rows, those around the near one are shown.
    const rowsMax = Math.max(2, Math.floor(this.root.clientHeight / 19) - (compared ? 4 : 3) - 2 * totals.length);
    const first = Math.max(0, Math.min(rows.length - rowsMax, rows.indexOf(near) - (rowsMax >> 1)));
    const isPartial = rows.some(({ line }) => line.partial?.includes(time));
    const entry = (row) => el("div", { class: row === near ? "near" : null },
      lineMark(el("i", { class: "mark" }), row.style), el("span", {}, row.line.name), this.cells(row));
    const heading = el("strong", {}, title, isPartial && el("span", {}, " (partial)"));
    this.tip.replaceChildren(heading, ...rows.slice(first, first + rowsMax).map(entry));
    if (compared && rows.length > 0) heading.after(el("p", { class: "earlier" }, compared));
    if (rows.length === 0) this.tip.append(el("div", {}, "no samples"));
    if (rows.length > rowsMax) this.tip.append(el("div", {}, `${rows.length - rowsMax} more`));
    this.tip.append(...totals);
    this.tip.prepend(...this.markers.describe());
    this.placeTip(x);
  }

  placeTip(x) {
    const left = x + 14 + this.tip.offsetWidth > this.root.clientWidth ? x - 14 - this.tip.offsetWidth : x + 14;
    this.tip.style.left = `${Math.max(0, left)}px`;
  }

  drawSelection(pen) {
    const [from, to] = [this.selection.from, this.selection.to].sort((a, b) => a - b);
    pen.fillStyle = this.plot.palette.selection;
    pen.fillRect(from, this.plot.top, to - from, this.plot.height);
  }

  // nearest returns the index of the window nearest to the horizontal position x.
  nearest(x) {
    const { times } = this.data;
    const time = this.plot.timeAt(x);
    if (this.span.bars) return this.plot.layout.barAt(time);
    let low = 0;
    let high = times.length - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (times[middle + 1] - time < time - times[middle]) low = middle + 1;
      else high = middle;
    }
    return times.length === 0 ? null : low;
  }

  within(event) {
    const x = event.clientX - this.root.getBoundingClientRect().left;
    return Math.min(this.plot.right, Math.max(this.plot.left, x));
  }

  press(event) {
    if (event.button !== 0 || !this.plot) return;
    const x = this.within(event);
    this.selection = { from: x, to: x };
    this.markers.pointAt(x); // a finger does not move before
    this.root.setPointerCapture(event.pointerId);
  }

  move(event) {
    if (!this.plot) return;
    const x = this.within(event);
    if (this.selection) this.selection.to = x;
    this.height = event.clientY - this.root.getBoundingClientRect().top; // of the pointer, whose line stands out
    this.markers.pointAt(x);
    this.point(this.nearest(x));
  }

  leave() {
    this.markers.active = undefined;
    this.point(null);
  }

  release() {
    const selected = this.selection;
    this.selection = null;
    if (!selected) return;
    if (Math.abs(selected.to - selected.from) > 6) {
      this.onZoom(...[selected.from, selected.to].sort((a, b) => a - b).map((x) => this.plot.timeAt(x)));
    } else this.point(this.cursor);
  }

  // key moves the cursor among the windows that have values, and zooms with + and -.
  key(event) {
    const lines = this.data.lines.flatMap(bothPeriods);
    const known = this.data.times.map((_, i) => i).filter((i) => lines.some((line) => line.values[i] !== null));
    const last = known.length - 1;
    const moves = { ArrowLeft: -1, ArrowRight: 1, PageUp: -20, PageDown: 20, Home: -last, End: last };
    const { from, to } = this.span ?? {};
    if (event.key in moves && last >= 0) {
      const here = this.cursor === null ? known.length : known.filter((i) => i < this.cursor).length;
      this.point(known[Math.min(last, Math.max(0, here + moves[event.key]))]);
      announce(this.tip.innerText);
    }
    else if (event.key === "+" || event.key === "-") {
      const center = this.data.times[this.cursor] ?? (from + to) / 2;
      const half = (to - from) * (event.key === "+" ? 0.25 : 1);
      this.onZoom(center - half, center + half);
    } else return;
    event.preventDefault();
  }
}
