// The PromQL editor: a textarea with transparent text, over a layer that shows the same text in colours. The layer
// sets the size of both, so neither scrolls.

import { significant, tokenize } from "../promql/lexer.js";
import { helpFor } from "../promql/promql.js";
import { complete } from "./complete.js";
import { el } from "./dom.js";
import { Suggestions } from "./suggest.js";

const example = "sum by (host) (rate(requests_total[5m]))";
const usage = "Enter runs the query, Shift+Enter starts a new line";

// promqlEditor returns an element with a textarea of that name. Enter calls onRun with the text.
export function promqlEditor({ name, value = "", suggestions = new Suggestions(), onRun }) {
  const input = el("textarea", { name, rows: 1, placeholder: example, autocapitalize: "off" });
  input.value = value;
  const layer = el("span", { class: "layer", "aria-hidden": "true" });
  const hint = el("output", { class: "soft hint" });
  const editor = complete(input, suggestions.promql(), (offset) => boxAt(layer, offset));
  editor.classList.add("editor");
  editor.append(layer, hint);

  const paint = () => highlight(layer, input.value);
  const explain = () => {
    const before = input.value.slice(0, input.selectionEnd);
    const last = tokenize(before).at(-1);
    const about = last?.kind === "metric" ? suggestions.describe(last.text) : "";
    const text = about || helpFor(before) || (onRun ? usage : "");
    if (hint.textContent !== text) hint.textContent = text; // screen readers announce each change
  };
  for (const event of ["input", "change"]) input.addEventListener(event, paint);
  for (const event of ["input", "keyup", "click", "focus"]) input.addEventListener(event, explain);
  input.addEventListener("keydown", (event) => {
    if (!onRun || event.key !== "Enter" || event.shiftKey || event.isComposing) return;
    if (event.defaultPrevented) return; // it chose a completion
    event.preventDefault();
    onRun(input.value.trim());
  });
  paint();
  return editor;
}

// highlight fills the layer with a span for each token.
function highlight(layer, text) {
  const spans = document.createDocumentFragment();
  for (const token of tokenize(text)) {
    const span = el("span", { class: `is-${token.kind}` });
    span.textContent = token.text; // el would escape control characters, and the two texts would no longer line up
    spans.append(span);
  }
  layer.replaceChildren(spans, "\u200b"); // gives an empty last line its height
}

// boxAt returns where the character at offset is on the screen.
function boxAt(layer, offset) {
  let node = layer.firstChild;
  while (node.nextSibling !== null && offset >= node.textContent.length) {
    offset -= node.textContent.length;
    node = node.nextSibling;
  }
  const range = new Range();
  const within = Math.min(offset, node.textContent.length - 1);
  range.setStart(node.firstChild ?? node, within);
  range.setEnd(node.firstChild ?? node, within + 1);
  return range.getBoundingClientRect();
}

// markError underlines the token at which the server reports a parse error, and returns the message with the position
// in the editor. expand(text) is what the server received for a piece of the text, if it has variables.
export function markError(editor, message, expand = (text) => text) {
  const match = /(\d+):(\d+): (parse error: [^]*)/.exec(message);
  if (match === null) return message;
  const input = editor.querySelector("textarea");
  const tokens = tokenize(input.value);
  const token = tokenAtPosition(tokens, Number(match[1]), Number(match[2]), expand);
  if (token === undefined) return message;
  editor.querySelector(".layer").children[tokens.indexOf(token)].classList.add("is-error");
  const lines = input.value.slice(0, token.start).split("\n");
  return `Line ${lines.length}, column ${[...lines.at(-1)].length + 1}: ${match[3]}`;
}

// tokenAtPosition returns the last token that starts at or before a position, since some errors point behind their
// cause. The server counts lines and columns from 1, and columns in bytes, in the text without leading spaces.
function tokenAtPosition(tokens, line, column, expand) {
  const encoder = new TextEncoder();
  const passed = [];
  let [atLine, atColumn] = [1, 1];
  for (const token of tokens[0]?.kind === "space" ? tokens.slice(1) : tokens) {
    if (atLine > line || (atLine === line && atColumn > column)) break;
    passed.push(token);
    const lines = expand(token.text).split("\n");
    atLine += lines.length - 1;
    atColumn = (lines.length > 1 ? 1 : atColumn) + encoder.encode(lines.at(-1)).length;
  }
  return significant(passed).at(-1);
}
