// @ts-check
// The table of the destinations of remote_write, on the Targets page.

import { count } from "../base/format.js";
import { el } from "../widgets/dom.js";

/**
 * @typedef {object} Destination An item of remoteWrite in the response of /api/v1/targets.
 * @property {string} name
 * @property {string} url
 * @property {number} lagSeconds
 * @property {number} pendingSamples
 * @property {number} sentSamples
 * @property {number} rejectedSamples
 * @property {number} droppedSamples
 * @property {string} lastError
 * @property {string} lastLoss
 */

const headings = ["Destination", "State", "Last error", "Backlog", "Samples"];
const behindSeconds = 60; // as in /health

/**
 * @param {Destination[]} list
 * @returns {HTMLElement}
 */
export function destinationTable(list) {
  return el("section", { class: "destinations" }, el("h2", {}, "Remote write"),
    el("table", { class: "targets", "aria-label": "Destinations of remote write" },
      el("thead", {}, el("tr", {}, headings.map((text) => el("th", { scope: "col" }, text)))),
      el("tbody", {}, list.map(row))));
}

/**
 * @param {Destination} destination
 * @returns {HTMLElement}
 */
function row(destination) {
  const [kind, state] = stateOf(destination);
  const problems = [destination.lastError, destination.lastLoss].filter(Boolean);
  return el("tr", { "data-key": destination.name },
    el("th", { scope: "row" }, destination.name, el("div", { class: "soft" }, destination.url)),
    el("td", {}, el("span", { class: `state ${kind}` }, state)),
    el("td", {}, problems.map((text) => el("div", { class: "problem" }, text))),
    el("td", {}, `${count(destination.pendingSamples)} samples`,
      el("div", { class: "soft" }, `${count(Math.round(destination.lagSeconds))} s behind`)),
    el("td", {}, `${count(destination.sentSamples)} sent`, el("div", { class: "soft" },
      `${count(destination.rejectedSamples)} rejected, ${count(destination.droppedSamples)} dropped`)));
}

/**
 * @param {Destination} destination
 * @returns {[string, string]} the class and the text of its badge
 */
function stateOf({ lagSeconds, lastError, lastLoss }) {
  if (lastLoss !== "") return ["bad", "lost samples"];
  if (lagSeconds >= behindSeconds) return ["bad", "behind"];
  return lastError === "" ? ["good", "sending"] : ["poor", "retrying"];
}
