// Completion of what is typed into a field: a list below it that arrows, Enter and the mouse choose from.

import { el } from "./dom.js";

const shown = 60;

// complete wraps input. suggest gets the text before the cursor and all of it, and returns (a promise of) where the completed word
// begins and the choices for it: { start, choices: [{ text, note }] }. Choosing fires the event "change".
export function complete(input, suggest) {
  const id = `choices-${input.name}`;
  const list = el("ul", { id, role: "listbox", hidden: true, onpointerdown: (e) => e.preventDefault() }); // the field keeps the focus
  for (const [name, value] of Object.entries({ role: "combobox", "aria-autocomplete": "list", "aria-expanded": "false", "aria-controls": id, autocomplete: "off", spellcheck: "false" })) {
    input.setAttribute(name, value);
  }
  let choices = [];
  let chosen = -1;
  let start = 0;
  let latest = 0;

  const close = () => {
    latest++;
    list.hidden = true;
    chosen = -1;
    input.setAttribute("aria-expanded", "false");
    input.removeAttribute("aria-activedescendant");
  };
  const mark = (index) => {
    list.children[chosen]?.setAttribute("aria-selected", "false");
    chosen = index;
    const item = list.children[chosen];
    item?.setAttribute("aria-selected", "true");
    item?.scrollIntoView({ block: "nearest" });
    if (item) input.setAttribute("aria-activedescendant", item.id);
  };
  const take = (index) => {
    input.setRangeText(choices[index].text, start, input.selectionEnd, "end");
    close();
    input.dispatchEvent(new Event("change", { bubbles: true }));
  };
  const open = async () => {
    const ticket = ++latest;
    const before = input.value.slice(0, input.selectionEnd);
    const suggested = await Promise.resolve(suggest(before, input.value)).catch(() => null); // best effort: the query itself shows errors
    if (ticket !== latest) return;
    if (suggested === null) {
      close();
      return;
    }
    start = suggested.start;
    choices = matching(suggested.choices, before.slice(start));
    list.replaceChildren(...choices.map(({ text, note }, i) =>
      el("li", { role: "option", id: `${id}-${i}`, "aria-selected": "false", onclick: () => take(i) }, text, note && el("span", {}, note))));
    chosen = -1;
    list.hidden = choices.length === 0;
    input.setAttribute("aria-expanded", String(!list.hidden));
  };
  const press = (event) => {
    const last = choices.length - 1;
    if (event.key === "ArrowDown" && list.hidden) open();
    else if (list.hidden) return;
    else if (event.key === "ArrowDown") mark(chosen === last ? 0 : chosen + 1);
    else if (event.key === "ArrowUp") mark(chosen <= 0 ? last : chosen - 1);
    else if (event.key === "Enter" && chosen >= 0) take(chosen);
    else {
      if (event.key === "Escape" || event.key === "Enter") close();
      return;
    }
    event.preventDefault();
  };
  input.addEventListener("input", open);
  input.addEventListener("focus", () => input.value === "" && open());
  input.addEventListener("click", open);
  input.addEventListener("keydown", press);
  input.addEventListener("blur", close);
  return el("span", { class: "complete" }, input, list);
}

// matching returns the choices that contain word, prefix matches first. If word is already a choice it returns all
// others, so that a click on a filled field shows the alternatives.
function matching(choices, word) {
  const wanted = word.toLowerCase();
  const others = choices.filter((c) => c.text !== word);
  const found = choices.some((c) => c.text === word) ? others : others.filter((c) => c.text.toLowerCase().includes(wanted));
  const rank = ({ text }) => (text.toLowerCase().startsWith(wanted) ? 0 : 1);
  return found.toSorted((a, b) => rank(a) - rank(b)).slice(0, shown);
}
