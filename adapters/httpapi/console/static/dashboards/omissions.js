// @ts-check
// Tells the readers of an imported dashboard which panels it lacks.

import { counted } from "../base/format.js";
import { el } from "../widgets/dom.js";

/** @typedef {{ panel?: string, reason: string }} Remark */

/** @param {Remark[]} remarks */
export const remarkList = (remarks) =>
  el("ul", {}, remarks.map(({ panel, reason }) => el("li", {}, panel && el("b", {}, `${panel}: `), reason)));

/**
 * omissionNotice returns no elements for a complete dashboard.
 * @param {Remark[]} omitted
 * @param {() => void} onDismiss
 */
export function omissionNotice(omitted, onDismiss) {
  if (omitted.length === 0) return [];
  return [el("details", {},
    el("summary", {}, `The import from Grafana omitted ${counted(omitted.length, "panel")}`), remarkList(omitted),
    el("button", { type: "button", class: "quiet", onclick: onDismiss }, "Remove this notice"))];
}
