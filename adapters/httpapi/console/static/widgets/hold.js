// @ts-check
// The field Hold of the time-weighted functions, and the question that leads to its value.

import { complete } from "./complete.js";
import { el } from "./dom.js";

const holds = ["2m", "15m", "2h", "2d", "forever"].map((text) => ({ text }));

/**
 * withHolds adds suggestions to the input of a hold.
 * @param {HTMLInputElement} input
 */
export const withHolds = (input) => complete(input, () => ({ start: 0, choices: holds }));

/**
 * holdQuestion asks what silence means, and puts the answer into the input of a hold. It proposes no limit, because
 * samples do not show for how long a working device may be silent.
 * @param {HTMLInputElement} input
 */
export function holdQuestion(input) {
  const holdForever = () => {
    input.value = "forever";
    input.focus();
    input.dispatchEvent(new Event("change"));
  };
  const question = "What does it mean when a series is silent?";
  return el("div", { class: "hold-question", role: "group", "aria-label": question },
    el("strong", {}, question),
    el("button", { type: "button", onclick: () => input.focus() }, "Gone: set a limit"),
    el("button", { type: "button", onclick: holdForever }, "Unchanged: hold forever"));
}
