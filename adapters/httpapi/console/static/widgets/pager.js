// Long lists, a page at a time.

import { count } from "../base/format.js";
import { el } from "./dom.js";

export const pageSize = 20;

// pager returns the controls that turn pages, and show(items, page). Both call draw(items of the page, page), where
// pages count from 0.
export function pager(draw) {
  let all = [];
  let current = 0;
  const position = el("span", { class: "soft", role: "status" });
  const [previous, next] = [["Previous", -1], ["Next", 1]].map(([label, step]) =>
    el("button", { type: "button", class: "quiet", onclick: () => show(all, current + step) }, label));
  const element = el("div", { class: "row end pager", hidden: true }, position, previous, next);
  function show(items, page = 0) {
    const last = Math.max(0, Math.ceil(items.length / pageSize) - 1);
    all = items;
    current = Math.max(0, Math.min(page, last));
    const first = current * pageSize;
    const shown = items.slice(first, first + pageSize);
    element.hidden = last === 0;
    previous.ariaDisabled = String(current === 0); // a disabled button would lose the focus
    next.ariaDisabled = String(current === last);
    position.textContent = `${count(first + 1)}–${count(first + shown.length)} of ${count(items.length)}`;
    draw(shown, current);
  }
  return { element, show };
}
