// Completion of what is typed into a field: a list below it that arrows, Enter and the mouse choose from.

import { bestFirst } from "../base/search.js";
import { el } from "./dom.js";

const shown = 60;
const combobox = {
  role: "combobox", "aria-autocomplete": "list", "aria-expanded": "false", autocomplete: "off", spellcheck: "false",
};
const closingKeys = ["Escape", "Enter", "ArrowLeft", "ArrowRight", "Home", "End"];

// complete wraps input. suggest gets the text before the caret and all of it, and returns (a promise of) where the
// completed word begins and the choices for it: { start, choices: [{ text, note }] }. Choosing fires the event
// "change". With boxAt, which returns where a character is on the screen, the list opens below the word.
export function complete(input, suggest, boxAt) {
  const multiline = input.tagName === "TEXTAREA"; // where arrows and clicks move the caret
  const id = `choices-${input.name}`;
  const keepFocus = (event) => event.preventDefault();
  const list = el("ul", { id, role: "listbox", hidden: true, onpointerdown: keepFocus });
  for (const [name, value] of Object.entries({ ...combobox, "aria-controls": id })) input.setAttribute(name, value);
  let choices = [];
  let chosen = -1;
  let start = 0;
  let latest = 0;

  const close = () => {
    latest++;
    list.hidden = true;
    mark(-1);
    input.setAttribute("aria-expanded", "false");
  };
  const mark = (index) => {
    list.children[chosen]?.setAttribute("aria-selected", "false");
    chosen = index;
    const item = list.children[chosen];
    item?.setAttribute("aria-selected", "true");
    item?.scrollIntoView({ block: "nearest" });
    if (item) input.setAttribute("aria-activedescendant", item.id);
    else input.removeAttribute("aria-activedescendant");
  };
  const take = (index) => {
    input.setRangeText(choices[index].text, start, input.selectionEnd, "end");
    close();
    input.dispatchEvent(new Event("change", { bubbles: true }));
  };
  const open = async () => {
    const ticket = ++latest;
    mark(-1); // Enter must not take a choice for the previous text
    const before = input.value.slice(0, input.selectionEnd);
    // Best effort: the query itself shows errors.
    const suggested = await Promise.resolve(suggest(before, input.value)).catch(() => null);
    if (ticket !== latest) return;
    if (suggested === null) {
      close();
      return;
    }
    start = suggested.start;
    choices = matching(suggested.choices, before.slice(start), { alternatives: !multiline });
    list.replaceChildren(...choices.map(({ text, note }, i) =>
      el("li", { role: "option", id: `${id}-${i}`, "aria-selected": "false", onclick: () => take(i) },
        text, note && el("span", {}, note))));
    mark(-1);
    list.hidden = choices.length === 0;
    input.setAttribute("aria-expanded", String(!list.hidden));
    if (boxAt && !list.hidden) place(list, boxAt(start));
  };
  const press = (event) => {
    const last = choices.length - 1;
    const opens = event.key === "ArrowDown" && (!multiline || input.selectionEnd === input.value.length);
    if ((opens && list.hidden) || (event.key === " " && event.ctrlKey)) open();
    else if (list.hidden) {
      if (closingKeys.includes(event.key)) close(); // choices that are still loading are no longer wanted
      return;
    } else if (event.key === "ArrowDown") mark(chosen === last ? 0 : chosen + 1);
    else if (event.key === "ArrowUp") mark(chosen <= 0 ? last : chosen - 1);
    else if (event.key === "Enter" && chosen >= 0) take(chosen);
    else if (event.key === "Escape") close(); // only the list, not a dialog around it
    else {
      if (closingKeys.includes(event.key)) close();
      return;
    }
    event.preventDefault();
  };
  input.addEventListener("input", open);
  input.addEventListener("focus", () => input.value === "" && open());
  input.addEventListener("click", () => (multiline && input.value !== "" ? close() : open()));
  input.addEventListener("keydown", press);
  input.addEventListener("blur", close);
  return el("span", { class: "complete" }, input, list);
}

// place moves the list below a box, as far as it stays within its field.
function place(list, box) {
  const field = list.parentElement.getBoundingClientRect();
  list.style.top = `${box.bottom - field.top + 6}px`;
  list.style.left = "0"; // to measure its full width
  list.style.left = `${Math.max(0, Math.min(box.left - field.left - 15, field.width - list.offsetWidth))}px`;
}

// matching returns the choices that contain word, prefix matches first. With alternatives, a word that is already a
// choice yields all others, so that a click on a filled field shows them.
function matching(choices, word, { alternatives }) {
  const wanted = word.toLowerCase();
  const others = choices.filter((c) => c.text !== word);
  const all = alternatives && others.length < choices.length;
  const found = all ? others : others.filter((c) => c.text.toLowerCase().includes(wanted));
  return bestFirst(found, word, ({ text }) => text).slice(0, shown);
}
