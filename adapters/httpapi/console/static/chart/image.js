// @ts-check
// Saves a chart as a PNG file that needs no page: with its title, time range, legend and warnings.

import { count, moment } from "../base/format.js";
import { zoneName } from "../base/zone.js";
import { el, escapeControls } from "../widgets/dom.js";
import { saveFile } from "./csv.js";
import { groupsOf, markerText, paintMarkers } from "./markers.js";
import { stroke } from "./plot.js";

/**
 * @typedef {any} Chart of chart.js, which has no types
 * @typedef {{ chart: Chart, title: string, subtitle: string, notes: string[] }} Picture
 * @typedef {{ text: string, font: string, color: string, mark?: { color: string, dash: number[] } }} Word
 * @typedef {Word & { x: number, y: number }} PlacedWord
 */

const size = { width: 1100, plot: 400, margin: 24, row: 21, mark: 26, gap: 18 }; // in CSS pixels
const scale = 2;
const label = "Save as image";
const noticeTime = 1500; // milliseconds
const namesMax = 60;
const markersMax = 8;

/**
 * imageButton downloads what picture() returns.
 * @param {() => Picture} picture
 */
export function imageButton(picture) {
  const onclick = () => {
    const shown = picture();
    if (shown.chart.plot === undefined || shown.chart.root.hidden) {
      button.textContent = "No chart to save";
      setTimeout(() => button.replaceChildren(label), noticeTime);
      return;
    }
    imageOf(shown).toBlob((/** @type {Blob} */ blob) => saveFile(blob, shown.title, "png"));
  };
  const button = el("button", { type: "button", class: "quiet", onclick }, label);
  return button;
}

/** @param {Picture} picture */
function imageOf({ chart, title, subtitle, notes }) {
  const canvas = el("canvas");
  const pen = canvas.getContext("2d");
  const { fontFamily, color } = getComputedStyle(chart.root);
  const width = size.width - 2 * size.margin;
  const plot = chart.plotOn(pen, width, size.plot);
  const soft = { font: `13px ${fontFamily}`, color: plot.palette.soft };
  const groups = groupsOf(chart.markers.all, plot);
  const { from, to, categories } = chart.span;
  const range = categories ? "" : `${moment(from)} – ${moment(to)} ${zoneName()}`;
  const head = flow(pen, width, [
    wordsOf(title, { font: `600 18px ${fontFamily}`, color }),
    wordsOf([subtitle, range].filter(Boolean).join(" · "), soft),
  ]);
  const foot = flow(pen, width, [
    legendOf(chart, { ...soft, color }),
    ...[...keyOf(chart), ...markerTexts(groups), ...notes].map((text) => wordsOf(text, soft)),
  ]);

  const plotTop = head.height + size.row / 2;
  canvas.width = scale * size.width;
  canvas.height = scale * (plotTop + size.plot + foot.height + 2 * size.margin);
  pen.fillStyle = plot.palette.page;
  pen.fillRect(0, 0, canvas.width, canvas.height);
  pen.scale(scale, scale);
  pen.translate(size.margin, size.margin);
  write(pen, head.words, width);
  pen.translate(0, plotTop);
  chart.plotOn(pen, width, size.plot).draw(); // resizing has reset the pen
  paintMarkers(pen, groups, plot);
  pen.translate(0, size.plot);
  write(pen, foot.words, width);
  return canvas;
}

/**
 * @param {string} text
 * @param {Omit<Word, "text">} style
 */
const wordsOf = (text, style) => (text.match(/\S+\s*/g) ?? []).map((word) => ({ ...style, text: word }));

/**
 * @param {Chart} chart
 * @param {Omit<Word, "text">} style
 * @returns {Word[]}
 */
function legendOf(chart, style) {
  const shown = chart.data.lines.flatMap((/** @type {{ name: string }} */ line, /** @type {number} */ i) =>
    (chart.isHidden(line) ? [] : { ...style, text: line.name, mark: chart.style(i) }));
  const more = shown.length - namesMax;
  return [...shown.slice(0, namesMax), ...more > 0 ? [{ ...style, text: `and ${count(more)} more` }] : []];
}

/**
 * keyOf explains what the tooltip would.
 * @param {Chart} chart
 * @returns {string[]}
 */
function keyOf({ data, span, plot }) {
  const earlier = data.lines.find((/** @type {{ earlier?: object }} */ line) => line.earlier)?.earlier;
  const partial = span.bars ? "Hatched" : span.stacked ? "Pale" : "Dotted";
  return [earlier && `Faded: ${earlier.label}`, plot.hasUnsettled && `${partial}: partial window`].filter(Boolean);
}

/** @param {import("./markers.js").Group[]} groups */
function markerTexts(groups) {
  const all = groups.flatMap(({ markers }) => markers);
  const earlier = all.length - markersMax;
  return [...earlier > 0 ? [`${count(earlier)} earlier markers`] : [], ...all.slice(-markersMax).map(markerText)];
}

/**
 * flow breaks paragraphs into rows.
 * @param {CanvasRenderingContext2D} pen
 * @param {number} width
 * @param {Word[][]} paragraphs
 */
function flow(pen, width, paragraphs) {
  /** @type {PlacedWord[]} */
  const words = [];
  let y = 0;
  for (const paragraph of paragraphs.filter(({ length }) => length > 0)) {
    let x = 0;
    for (const word of paragraph) {
      const text = escapeControls(word.text);
      pen.font = word.font;
      const needed = pen.measureText(text).width + (word.mark ? size.mark + size.gap : 0);
      if (x > 0 && x + needed > width) {
        x = 0;
        y += size.row;
      }
      words.push({ ...word, text, x, y: y + size.row / 2 });
      x += needed;
    }
    y += size.row;
  }
  return { words, height: y };
}

/**
 * @param {CanvasRenderingContext2D} pen
 * @param {PlacedWord[]} words
 * @param {number} width
 */
function write(pen, words, width) {
  pen.textAlign = "left";
  pen.textBaseline = "middle";
  for (const { text, font, color, mark, x, y } of words) {
    if (mark) {
      pen.strokeStyle = mark.color;
      pen.setLineDash(mark.dash);
      for (const offset of [-1, 0, 1]) stroke(pen, [[x, y + offset], [x + size.mark - 6, y + offset]]);
      pen.setLineDash([]);
    }
    const left = x + (mark ? size.mark : 0);
    pen.font = font;
    pen.fillStyle = color;
    pen.fillText(text, left, y, width - left);
  }
}
