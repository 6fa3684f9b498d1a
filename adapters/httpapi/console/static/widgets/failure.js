// @ts-check
// Shows why a request failed. An outage fails all requests of a page, and is told only once, by the notice above it.

import { el } from "./dom.js";
import { isOutage, suspectOutage } from "./status.js";

/**
 * reasonOf returns the message of a failure. That of an outage is hidden for as long as the notice is shown.
 * @param {Error} failure
 */
export function reasonOf(failure) {
  if (!isOutage(failure.cause ?? failure)) return failure.message;
  suspectOutage();
  return el("span", { class: "of-outage" }, failure.message);
}

/**
 * showsOutage reports whether something in an element has failed because of an outage.
 * @param {Element} root
 */
export const showsOutage = (root) => root.querySelector(".of-outage") !== null;
