// The dialog in which a part of a dashboard is edited.

import { dialog } from "../widgets/dom.js";

// boardDialog opens a wide dialog with a Save button, and returns its element. Escape also closes lists of completions,
// so one press too many must not discard what was typed.
export function boardDialog(title, onSubmit, ...children) {
  const { element, fail } = dialog({ title, action: "Save", onSubmit }, ...children);
  let edited = false;
  element.classList.add("board-dialog");
  element.addEventListener("input", () => {
    edited = true;
  });
  element.addEventListener("keydown", (event) => {
    if (event.key !== "Escape" || event.defaultPrevented || !edited) return;
    event.preventDefault();
    fail(new Error("There are unsaved changes. Save them, or press Close to discard them."));
  });
  return element;
}
