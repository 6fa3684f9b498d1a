// @ts-check
// Value mappings, which show a text such as "Up" in place of a number. A query has them as JSON.

import { levels } from "./thresholds.js";

/** @typedef {{ from?: number, to?: number, special?: string, text?: string, level?: string }} Mapping */

/**
 * mapperOf returns a function that finds the text and the level of a value, where a mapping has them.
 * @param {string} json
 * @returns {(value: unknown) => { text?: string, level?: string }}
 */
export function mapperOf(json) {
  /** @type {Mapping[]} */
  const mappings = json === "" ? [] : JSON.parse(json);
  return (value) => {
    if (typeof value !== "number") return {};
    const { text, level = "" } = mappings.find(({ from = -Infinity, to = Infinity, special }) =>
      (special === undefined ? from <= value && value <= to : Number.isNaN(value))) ?? {};
    return { text: text?.toString(), level: levels.includes(level) ? level : undefined };
  };
}
