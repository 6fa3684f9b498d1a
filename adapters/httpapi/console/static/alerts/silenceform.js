// The dialog that creates or changes a silence.

import { now, request } from "../base/api.js";
import { milliseconds, moment, tags } from "../base/format.js";
import { readMoment, writeMoment } from "../base/moments.js";
import { announce, dialog, el, field, options } from "../widgets/dom.js";
import { patch } from "../widgets/inplace.js";
import { countOf } from "./alertlist.js";
import { compile, matcher, operatorOf, operators, writeMatchers } from "./matchers.js";

const authorKey = "raftmetrics-author";
const presets = ["1h", "2h", "8h", "1d", "1w"];
const defaultDuration = "2h";
const examplesMax = 3;

// firstClick wraps a listener so that it ignores the second click of a double click. That one may hit a button that the
// first has put under the pointer.
export const firstClick = (listener) => (event) => (event.detail > 1 ? event.preventDefault() : listener?.(event));

// changeSilence sends a request that changes a silence, and explains a refusal.
export async function changeSilence(path, options) {
  try {
    await request(path, options);
  } catch (failure) {
    if (failure.status !== 403) throw failure;
    throw new Error(`This token may not change silences: ${failure.message}. Enter another one with the key button.`);
  }
  document.dispatchEvent(new Event("status-changed"));
}

// editSilence opens the dialog. A silence without an id is a draft, of which only the matchers are required.
export function editSilence(silence, feed) {
  const matchers = matcherEditor(silence.matchers, () => preview());
  const period = periodEditor(silence);
  const author = el("input", { name: "author", placeholder: "console", autocomplete: "name" });
  author.value = (silence.id ? silence.createdBy : localStorage.getItem(authorKey)) ?? "";
  const comment = el("input", { name: "comment", placeholder: "Why, or a ticket", value: silence.comment });
  const matches = el("div", { class: "matches", role: "status" });
  const preview = () => patch(matches, describeMatches(matchers.read(), feed), feed.silenceCaveat());
  let uncertain = false; // an attempt has failed, but may have been stored

  const onSubmit = async () => {
    const body = {
      id: silence.id, annotations: silence.annotations, matchers: matchers.read(), ...period.read(),
      createdBy: author.value.trim() || "console", comment: comment.value,
    };
    if (uncertain) Object.assign(body, await storedAttempt(body));
    try {
      await changeSilence("/api/v2/silences", { method: "POST", body });
    } catch (failure) {
      uncertain ||= failure.status === 0 || failure.status >= 500;
      throw failure;
    }
    if (!silence.id) localStorage.setItem(authorKey, author.value.trim());
    announce(`The silence is saved. It ends ${moment(Date.parse(body.endsAt))}.`);
    feed.refresh();
  };
  const [title, action] = silence.id ? ["Extend or edit the silence", "Save"] : ["New silence", "Create the silence"];
  const { element, close } = dialog({ title, action, onSubmit }, matchers.root, matches, period.root,
    el("div", { class: "silence-fields" }, field("Author", author), field("Comment", comment)));
  element.classList.add("silence-form");
  element.querySelector("[type=submit]").addEventListener("click", firstClick());
  const unsubscribe = feed.subscribe(preview);
  addEventListener("hashchange", close); // the feed ends with its page
  element.addEventListener("close", () => {
    unsubscribe();
    removeEventListener("hashchange", close);
  });
  if (silence.matchers.length > 0) comment.focus();
  preview();
}

// storedAttempt returns the id and start of the silence that an attempt without a response has stored, so that the next
// attempt updates it and makes no second one.
async function storedAttempt(body) {
  const identity = (silence) => JSON.stringify([writeMatchers(silence.matchers), silence.createdBy, silence.comment]);
  const stored = (await request("/api/v2/silences?expired=false")).find((other) => identity(other) === identity(body));
  if (stored === undefined) return {};
  return stored.status.state === "active" ? { id: stored.id, startsAt: stored.startsAt } : { id: stored.id };
}

function describeMatches(matchers, feed) {
  if (matchers.length === 0) return el("p", {}, "Add a matcher, such as alertname = DiskFull.");
  if (feed.alerts === null) return el("p", {}, "The alerts that it matches are not known yet.");
  let test;
  try {
    test = compile(matchers);
  } catch (failure) {
    return el("p", {}, failure.message);
  }
  const found = feed.alerts.filter((alert) => test(alert.routedLabels));
  const pending = found.filter((alert) => alert.state === "pending").length;
  const example = ({ name, labels: { alertname, ...labels } }) => el("li", {}, `${name} ${tags(labels)}`);
  return el("div", {},
    el("b", {}, `Matches ${countOf(found.length, "alert")} now`, pending > 0 && `, of which ${pending} pending`),
    el("ul", { class: "soft" }, found.slice(0, examplesMax).map(example),
      found.length > examplesMax && el("li", {}, `and ${(found.length - examplesMax).toLocaleString("en")} more`)));
}

// matcherEditor has a row for each matcher. read returns those that are not blank.
function matcherEditor(initial, onChange) {
  const matchers = new Map(); // by row: an input would drop the line breaks of a value that nobody has edited
  const list = el("div", { class: "matchers" });
  const addRow = (first) => {
    const change = (part) => {
      matchers.set(row, { ...matchers.get(row), ...part });
      onChange();
    };
    const text = (key, label) => el("input", {
      name: key, value: first[key], "aria-label": label, placeholder: label, spellcheck: "false", autocomplete: "off",
      oninput: ({ target }) => change({ [key]: key === "name" ? target.value.trim() : target.value }),
    });
    const chooseOperator = ({ target }) => {
      const { name, value } = matchers.get(row);
      change(matcher(name, target.value, value));
    };
    const remove = firstClick(() => {
      matchers.delete(row);
      row.remove();
      add.focus();
      onChange();
    });
    const row = el("div", { class: "matcher" }, text("name", "Label"),
      el("select", { "aria-label": "Operator", onchange: chooseOperator }, options(operators, operatorOf(first))),
      text("value", "Value"),
      el("button", { type: "button", class: "icon", "aria-label": `Remove the matcher ${first.name}`, onclick: remove },
        "×"));
    matchers.set(row, first);
    list.append(row);
    return row;
  };
  const blank = matcher("", "=", "");
  const add = el("button", { type: "button", class: "quiet", onclick: () => addRow(blank).firstChild.focus() },
    "Add a matcher");
  (initial.length > 0 ? initial : [blank]).forEach(addRow);
  return {
    root: el("div", { class: "matcher-editor", role: "group", "aria-label": "Matchers" }, list, add),
    read: () => [...matchers.values()].filter(({ name, value }) => name !== "" || value !== ""),
  };
}

// periodEditor has the start and the end. For a stored silence, the presets add to its end.
function periodEditor({ id, startsAt, endsAt }) {
  const written = (time) => writeMoment(Math.floor(Date.parse(time) / 1000) * 1000);
  const start = el("input", { name: "start", value: id ? written(startsAt) : "now", autocomplete: "off" });
  const end = el("input", { name: "end", value: id ? written(endsAt) : defaultDuration, autocomplete: "off" });
  const note = el("span", { class: "soft" });
  const read = () => {
    // The server replaces a silence whose start changes, so an untouched time is sent as it came.
    const isUntouched = (input) => id && input.value === input.defaultValue;
    const from = isUntouched(start) ? Date.parse(startsAt) : readMoment(start.value, now());
    if (Number.isNaN(from)) throw new Error("The start must be now, or a time such as 2025-11-27 22:00.");
    const afterDuration = Math.max(from, now()) + milliseconds(end.value.trim());
    const to = isUntouched(end) ? Date.parse(endsAt) : afterDuration || readMoment(end.value, now());
    if (Number.isNaN(new Date(to).getTime())) {
      throw new Error("The end must be a duration such as 90m, or a time such as 2025-11-28 06:00.");
    }
    if (to <= Math.max(from, now())) throw new Error("The end must be in the future, and after the start.");
    return { startsAt: new Date(from).toISOString(), endsAt: new Date(to).toISOString() };
  };
  const explain = () => {
    try {
      note.textContent = `until ${moment(Date.parse(read().endsAt))}`;
    } catch (failure) {
      note.textContent = failure.message;
    }
  };
  const preset = (span) => {
    const onclick = () => {
      end.value = id ? written(new Date(Date.parse(endsAt) + milliseconds(span)).toISOString()) : span;
      explain();
    };
    return el("button", { type: "button", onclick }, id ? `+${span}` : span);
  };
  explain();
  const root = el("div", { class: "silence-fields", oninput: explain },
    field("Start", start), field("Duration or end", end), el("div", { class: "chips" }, presets.map(preset), note));
  return { root, read };
}
