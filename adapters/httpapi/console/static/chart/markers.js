// @ts-check
// Vertical lines on a chart for moments such as deploys. Those that would touch are merged into a group.

import { count, counted, moment } from "../base/format.js";
import { el } from "../widgets/dom.js";
import { stroke } from "./plot.js";

/**
 * @typedef {{ x: number, markers: Marker[] }} Group
 * @typedef {{ x: (time: number) => number, span: TimeRange, top: number, height: number, palette: any }} Plot
 */

const groupWidth = 20; // pixels
const reach = 6; // of the pointer
const flag = { height: 12, padding: 4, size: 4 };
const listedMax = 3;

/**
 * groupsOf merges the markers that are within the plot.
 * @param {Marker[]} markers by time
 * @param {Pick<Plot, "x" | "span">} plot
 */
export function groupsOf(markers, plot) {
  /** @type {Group[]} */
  const groups = [];
  for (const marker of markers.filter(({ time }) => plot.span.from <= time && time <= plot.span.to)) {
    const x = plot.x(marker.time);
    if (groups.length === 0 || x - groups[groups.length - 1].x >= groupWidth) groups.push({ x, markers: [] });
    groups[groups.length - 1].markers.push(marker);
  }
  return groups;
}

/**
 * paintMarkers gives a group the number of its markers, and a line at the first of them.
 * @param {CanvasRenderingContext2D} pen
 * @param {Group[]} groups
 * @param {Plot} plot
 */
export function paintMarkers(pen, groups, { top, height, palette }) {
  pen.save();
  pen.font = pen.font.replace(/^[\d.]+px/, "9px");
  pen.textAlign = "center";
  pen.textBaseline = "middle";
  for (const { x: exact, markers: { length } } of groups) {
    const x = Math.round(exact) + 0.5;
    pen.strokeStyle = palette.marker;
    pen.fillStyle = palette.marker;
    pen.setLineDash([4, 3]);
    stroke(pen, [[x, top], [x, top + height]]);
    const text = length > 99 ? "99+" : String(length);
    const half = length === 1 ? flag.size : (pen.measureText(text).width + flag.padding) / 2;
    const flagHeight = length === 1 ? 2 * flag.size : flag.height;
    pen.fillRect(x - half, flag.height - flagHeight, 2 * half, flagHeight);
    pen.fillStyle = palette.page;
    if (length > 1) pen.fillText(text, x, flag.height / 2 + 0.5);
  }
  pen.restore();
}

/** @param {Marker} marker */
export const markerText = ({ time, text }) => `${moment(time)}: ${text}`;

/** @param {Group} group */
function linesOf({ markers }) {
  const listed = markers.slice(-listedMax).map(markerText);
  const earlier = markers.length - listed.length;
  return earlier === 0 ? listed : [`${count(earlier)} earlier, from ${moment(markers[0].time)} on`, ...listed];
}

/** Markers has a button for each group. They are one stop of the tab key, and the arrow keys move among them. */
export class Markers {
  root = el("div", { class: "markers", onkeydown: (/** @type {KeyboardEvent} */ event) => this.moveFocus(event) });
  /** @type {Marker[]} by time */
  all = [];
  /** @type {Group[]} */
  groups = [];
  /** @type {Group | undefined} under the pointer, or with the focus */
  active;
  #onFocus;

  /** @param {() => void} onFocus is called when a group gets or loses the focus */
  constructor(onFocus) {
    this.#onFocus = onFocus;
  }

  /**
   * draw keeps the buttons that exist, and so the focus.
   * @param {CanvasRenderingContext2D} pen
   * @param {Plot} plot
   */
  draw(pen, plot) {
    this.groups = groupsOf(this.all, plot);
    paintMarkers(pen, this.groups, plot);
    const buttons = this.root.children;
    while (buttons.length > this.groups.length) this.root.lastChild.remove();
    this.groups.forEach((group, i) => {
      const button = buttons[i] ?? this.root.appendChild(this.buttonOf(i));
      button.style.left = `${group.x}px`;
      button.ariaLabel = `${counted(group.markers.length, "marker")}. ${linesOf(group).join(". ")}`;
    });
    this.active &&= this.groups.find(({ x }) => Math.abs(x - Number(this.active?.x)) < groupWidth / 2);
  }

  /** @param {number} x of the pointer */
  pointAt(x) {
    this.active = this.groups.find((group) => Math.abs(group.x - x) <= reach);
  }

  /** describe returns the part of the tooltip for the active group. */
  describe() {
    return (this.active ? linesOf(this.active) : []).map((text) => el("p", { class: "marker-text" }, text));
  }

  /** @param {number} index */
  buttonOf(index) {
    const focus = (/** @type {Group | undefined} */ group) => {
      this.active = group;
      this.#onFocus();
    };
    return el("button", {
      type: "button", class: "plain", tabindex: index === 0 ? "0" : "-1",
      onfocus: () => focus(this.groups[index]), onblur: () => focus(undefined),
    });
  }

  /** @param {KeyboardEvent} event */
  moveFocus(event) {
    if (event.key !== "ArrowLeft" && event.key !== "ArrowRight") return;
    event.stopPropagation(); // the chart would move its cursor
    event.preventDefault();
    const buttons = [...this.root.children];
    buttons[buttons.indexOf(event.target) + (event.key === "ArrowLeft" ? -1 : 1)]?.focus();
  }
}
