// @ts-check
// The stat view: each instant value in large type, above the name of its series. Values with bars form a list.

import { count, moment } from "../base/format.js";
import { isTotal } from "../query/functions.js";
import { distinct } from "../query/naming.js";
import { el } from "../widgets/dom.js";
import { describeLevels, withLevel } from "../widgets/level.js";
import { tilesOf } from "./tiles.js";
import { changeText, valueText } from "./values.js";

/**
 * statTiles shows a single value without its name, unless the chart's text is "both". With "name", the name stands in
 * place of the value.
 * @param {InstantRow[]} rows
 * @param {{ queries: (Query & { analysis?: { sorts?: boolean } })[], large?: boolean }} options
 */
export function statTiles(rows, { queries, large }) {
  if (rows.length === 0) return el("p", { class: "soft" }, "No series have a value at this time.");
  const [chart] = queries;
  const ranked = queries.length === 1 && (isTotal(chart) || chart.analysis?.sorts);
  const tiles = tilesOf(rows, chart, { ranked, large });
  const isList = chart.bar === "ranking" || (chart.bar !== "" && rows.length > 1);
  const showsNames = chart.text === "both" || (chart.text !== "name" && (isList || rows.length > 1));
  /** @param {import("./tiles.js").Tile} tile */
  const draw = (tile) => el("div", {},
    el("dt", { class: showsNames ? "soft" : "unseen" }, tile.name),
    chart.text === "name" ? el("dd", {}, withLevel(tile.name, levelOf(tile))) : figure(tile),
    tile.share !== undefined && el("dd", { class: "share" }, shareText(tile.share)),
    tile.filled !== undefined && el("dd", { class: `bar of-${levelOf(tile)}`, "aria-hidden": "true" },
      el("meter", { value: tile.filled })),
    comparison(tile),
    tile.asOf !== undefined && el("dd", { class: "as-of" }, `as of ${moment(tile.asOf)}`));
  const levels = describeLevels(rows.map(({ level }) => level));
  return el("div", {}, el("dl", { class: isList ? "stat-list" : "stat-tiles" }, distinct(tiles).map(draw)),
    rows.length > tiles.length && el("p", { class: "soft" },
      `and ${count(rows.length - tiles.length)} more`, levels && `; ${levels} in all`));
}

/**
 * figure tells the style sheet its length, by which a number is sized to stay on one line.
 * @param {InstantRow} row
 */
function figure(row) {
  const text = textOf(row);
  const isNumber = typeof row.value === "number" && row.text === undefined;
  const element = el("dd", { class: isNumber && "figure" }, withLevel(text, levelOf(row)));
  element.style.setProperty("--length", text.length);
  return element;
}

/**
 * comparison has no colour, since only the reader knows whether more is better.
 * @param {InstantRow} row
 */
function comparison(row) {
  if (row.earlier === undefined) return null;
  const { label, value, text } = row.earlier;
  const before = value === null || Number.isNaN(value) ? "no value" : valueText({ ...row, value, text });
  const change = changeText(row);
  return el("dd", { class: "change" },
    el("small", {}, change !== "" && [el("b", {}, change), " from "], `${before} ${label}`));
}

/** @param {number} share */
const shareText = (share) => valueText({ value: share, unit: "ratio", decimals: 1 });

/** @param {InstantRow} row */
const textOf = (row) => valueText(Number.isNaN(row.value) ? { ...row, value: null } : row);

/**
 * levelOf does not call a series healthy that has ended.
 * @param {InstantRow} row
 */
const levelOf = ({ level = "none", asOf }) => (level === "ok" && asOf !== undefined ? "none" : level);
