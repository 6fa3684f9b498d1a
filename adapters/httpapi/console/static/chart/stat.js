// @ts-check
// The stat view: each instant value in large type, above the name of its series. Values with bars form a list.

import { count, moment } from "../base/format.js";
import { isTotal } from "../query/functions.js";
import { hasTop, isRanking } from "../query/look.js";
import { distinct } from "../query/naming.js";
import { el } from "../widgets/dom.js";
import { describeLevels, withLevel } from "../widgets/level.js";
import { tilesMax, tilesOf } from "./tiles.js";
import { changeText, valueText } from "./values.js";

const rankedNumbersMax = 8; // more are a list

/**
 * statTiles returns the stat of some rows. On paper, a list has all of them.
 * @param {InstantRow[]} rows
 * @param {{ queries: (Query & { analysis?: { sorts?: boolean } })[], large?: boolean }} options
 */
export function statTiles(rows, { queries, large }) {
  if (rows.length === 0) return el("p", { class: "soft" }, "No series have a value at this time.");
  const ranked = queries.length === 1 && (isTotal(queries[0]) || queries[0].analysis?.sorts);
  const chart = { ...queries[0], bar: barOf(rows, queries[0], { ranked }) };
  const isList = chart.bar === "ranking" || (chart.bar !== "" && rows.length > 1);
  const onScreen = tilesMax[large || hasTop(chart) ? "large" : "small"];
  const root = el("div", { class: "stat" });
  const fill = () => {
    const limit = isList && document.documentElement.matches(".printing") ? Infinity : onScreen;
    const tiles = tilesOf(rows, chart, { ranked, limit });
    const levels = describeLevels(rows.map(({ level }) => level));
    root.replaceChildren(drawTiles(tiles, chart, { isList, isAlone: rows.length === 1 }));
    if (rows.length === tiles.length) return;
    root.append(el("p", { class: "soft" },
      `and ${count(rows.length - tiles.length)} more`, levels && `; ${levels} in all`));
  };
  root.addEventListener("printing-changed", fill);
  fill();
  return root;
}

/**
 * barOf gives bars to the top series, and to many numbers that their query has ranked, which keep its order.
 * @param {InstantRow[]} rows
 * @param {Query} chart
 * @param {{ ranked?: boolean }} options
 */
function barOf(rows, chart, { ranked }) {
  if (isRanking(chart)) return "ranking";
  const areNumbers = chart.text === "" && rows.every(({ text }) => text === undefined);
  return chart.bar || (ranked && areNumbers && rows.length > rankedNumbersMax ? "gauge" : "");
}

/**
 * drawTiles shows a single value without its name, unless the chart's text is "both". With "name", the name stands in
 * place of the value.
 * @param {import("./tiles.js").Tile[]} tiles
 * @param {Query} chart
 * @param {{ isList: boolean, isAlone: boolean }} options
 */
function drawTiles(tiles, chart, { isList, isAlone }) {
  const showsNames = chart.text === "both" || (chart.text !== "name" && (isList || !isAlone));
  /** @param {import("./tiles.js").Tile} tile */
  const draw = (tile) => el("div", {},
    el("dt", { class: showsNames ? "soft" : "unseen" }, tile.name),
    chart.text === "name" ? el("dd", {}, withLevel(tile.name, levelOf(tile))) : figure(tile),
    tile.share !== undefined && el("dd", { class: "share" }, shareText(tile.share)),
    tile.filled !== undefined && el("dd", { class: `bar of-${levelOf(tile)}`, "aria-hidden": "true" },
      el("meter", { value: tile.filled })),
    comparison(tile),
    tile.asOf !== undefined && el("dd", { class: "as-of" }, `as of ${moment(tile.asOf)}`));
  return el("dl", { class: isList ? "stat-list" : "stat-tiles" }, distinct(tiles).map(draw));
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
