// @ts-check
// Shows the level that thresholds give a value.

import { count } from "../base/format.js";
import { el } from "./dom.js";

/**
 * withLevel gives the text of a value the colour of its level, and a sign that can be read without colours.
 * @param {string} text
 * @param {string} level
 */
export function withLevel(text, level = "none") {
  if (level === "none") return text;
  const sign = el("span", { role: "img", "aria-label": level, title: level }, el("i", {}));
  return el("span", { "data-level": level }, sign, text);
}

/**
 * describeLevels counts those that need attention: "2 critical and 1 warning", or "".
 * @param {(string | undefined)[]} levels
 */
export function describeLevels(levels) {
  return ["critical", "warning"].flatMap((name) => {
    const { length } = levels.filter((level) => level === name);
    return length === 0 ? [] : `${count(length)} ${name}`;
  }).join(" and ");
}
