// The stat view: each instant value in large type, above the name of its series.

import { moment } from "../base/format.js";
import { distinct } from "../query/naming.js";
import { el } from "../widgets/dom.js";
import { withLevel } from "../widgets/level.js";
import { valueText } from "./table.js";

const tilesMax = 24;

// statTiles shows rows of { name, labels, query, value, unit, level, asOf }. A single value needs no name, unless text
// is "both". With "name", the name stands in place of the value.
export function statTiles(rows, { text = "" } = {}) {
  if (rows.length === 0) return el("p", { class: "soft" }, "No series have a value at this time.");
  const showsNames = text === "both" || (text !== "name" && rows.length > 1);
  const tile = (row) => el("div", {},
    el("dt", { class: showsNames ? "soft" : "unseen" }, row.name),
    el("dd", {}, withLevel(text === "name" ? row.name : valueText(row, 4), row.level)),
    row.asOf !== undefined && el("dd", { class: "as-of" }, `as of ${moment(row.asOf)}`));
  const left = rows.length - tilesMax;
  return el("div", {}, el("dl", { class: "stat-tiles" }, distinct(rows.slice(0, tilesMax)).map(tile)),
    left > 0 && el("p", { class: "soft" }, `and ${left.toLocaleString("en")} more, which the table lists`));
}
