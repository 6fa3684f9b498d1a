// Substitutes a dashboard's variables in queries and titles. Throughout, chosen maps the name of each variable to its
// chosen values; an empty list means all values. Those of an imported variable have the properties of Values in
// types.d.ts.

import { parseFilter } from "../promql/filter.js";
import { significant, tokenize } from "../promql/lexer.js";
import { anyOf } from "../promql/selector.js";
import { filterText } from "./request.js";

const reference = /\$(?:\{([A-Za-z]\w*)(?::(regex|pipe|csv|raw|text|value|optional|pattern))?\}|([A-Za-z]\w*))/g;
const regexOperators = new Map([["=", "=~"], ["!=", "!~"]]);

// chosenIn reads the values of variables from the parameters of a URL.
export function chosenIn(parameters, variables) {
  return new Map(variables.map(({ name }) => [name, [...new Set(parameters.getAll(`var-${name}`))].filter(Boolean)]));
}

// splitReferences splits text into literal strings and the name and format of each reference to one of these variables.
export function splitReferences(text, names) {
  const found = [];
  let end = 0;
  for (const { 0: whole, 1: braced, 2: format, 3: bare, index } of text.matchAll(reference)) {
    if (!names.includes(braced ?? bare)) continue;
    found.push(text.slice(end, index), { name: braced ?? bare, format });
    end = index + whole.length;
  }
  return [...found, text.slice(end)];
}

// referenceIn returns the name and format of a text that is one reference and nothing else, or else undefined.
export function referenceIn(text) {
  const all = splitReferences(text, namesIn(text));
  return all.length === 3 && all[0] === "" && all[2] === "" ? all[1] : undefined;
}

// parts splits text into literal strings and, for each reference to a variable, the array of its values.
const parts = (text, chosen) => splitReferences(text, [...chosen.keys()])
  .map((part) => (typeof part === "string" ? part : formatted(chosen.get(part.name), part.format)));

// isAll reports whether a choice restricts nothing. The All of an imported variable does restrict, if it is a list that
// its author has written or narrowed, or a pattern.
export function isAll(values) {
  if (values.allOf === undefined) {
    return values.length === 0 && values.pattern === undefined && values.failure === undefined;
  }
  const { kind, match, regex } = values.allOf;
  return kind === "label_values" && !match?.trim() && !regex;
}

// formatted applies a format, as in ${host:pipe}. With optional, All also matches a missing label. The result of any
// other format is one value, which is also its own pattern.
function formatted(values, format) {
  if (format === undefined || values.failure !== undefined) return values;
  if (format === "optional" && isAll(values)) return Object.assign([], { pattern: ".*" });
  if (format === "optional") return values.length === 0 ? values : [...values];
  let text = values.join(format === "pipe" ? "|" : ",");
  if (format === "raw") text = text.replaceAll("\\\\", "\\"); // its author has escaped it for a string
  if (format === "regex") text = values.length > 1 ? `(${anyOf(values)})` : anyOf(values);
  if (values.length === 0 || format === "pattern") text = patternOf(values);
  if (format === "text") text = textOf(values);
  return Object.assign([text], { pattern: text });
}

// namesIn returns the names of the variables that a text refers to.
export const namesIn = (text) => [...text.matchAll(reference)].map(([, braced, , bare]) => braced ?? bare);

// checkKnown throws if a text needs a variable whose values could not be read.
export function checkKnown(text, chosen) {
  const failure = namesIn(text).map((name) => chosen.get(name)?.failure).find(Boolean);
  if (failure !== undefined) throw failure;
}

const textOf = (values) => values.text ?? (values.length === 0 ? "All" : values.join(", "));
const join = (all, ofValues, ofLiteral = (text) => text) =>
  all.map((part) => (Array.isArray(part) ? ofValues(part) : ofLiteral(part))).join("");
const allSingle = (all) => all.every((part) => !Array.isArray(part) || part.length === 1);
const escapeRegex = (text) => anyOf([text]);

// patternOf returns a regular expression for the values of a variable.
export function patternOf(values) {
  if (values.pattern !== undefined) return values.pattern;
  if (values.length === 0) return ".+";
  return values.length === 1 ? anyOf(values) : `(?:${anyOf(values)})`;
}

// fillTitle returns a title with the chosen values.
export const fillTitle = (text, chosen) => join(parts(text, chosen), textOf);

// choicesText names the values of variables where their fields cannot be seen, as on paper.
export const choicesText = (chosen) => [...chosen].map(([name, values]) => `${name}: ${textOf(values)}`).join(" · ");

// fillPlain returns a text with the values themselves, and fillPattern a regular expression that matches them.
export const fillPlain = (text, chosen) => fillAs("csv", text, chosen);
export const fillPattern = (text, chosen) => fillAs("regex", text, chosen);

function fillAs(format, text, chosen) {
  checkKnown(text, chosen);
  return text.replace(reference, (whole, braced, own, bare) => {
    if (!chosen.has(braced ?? bare)) return whole;
    const values = formatted(chosen.get(braced ?? bare), own ?? format);
    return own === "optional" ? patternOf(values) : values[0];
  });
}

// singleValueOf returns the value of a reference in SQL. Without a format, it throws unless exactly one is chosen.
export function singleValueOf(text, chosen) {
  checkKnown(text, chosen);
  const { name, format } = referenceIn(text);
  if (format !== undefined || chosen.get(name).length === 1) return fillPlain(text, chosen);
  throw new Error(`${text} needs a single value. To select All or several, write $filter(tag, $${name}).`);
}

// fillPromQL returns an expression with the chosen values. No value can change the structure of the expression: outside
// strings, it throws unless the value is a name or a number.
export function fillPromQL(text, chosen) {
  checkKnown(text, chosen);
  const tokens = tokenize(text);
  significant(tokens).forEach((token, i, all) => {
    if (token.kind === "variable") token.text = join(parts(token.text, chosen), (values) => word(token, values));
    if (token.kind === "string") fillString(token, all[i - 1], chosen);
  });
  return tokens.map((token) => token.text).join("");
}

function word({ text: name, scope }, values) {
  const allowed = scope === "grouping" ? /^[\w:.,]+$/ : /^([\w:.]+|\$__(rate_interval|interval|range))$/;
  if (values.length === 1 && allowed.test(values[0])) return values[0];
  throw new Error(`${name} is outside quotes, so it needs a single value that is a name or a number.`);
}

// fillString changes a string token. With several values, an equality in the token before it becomes a regex matcher.
function fillString(token, before, chosen) {
  if (!token.text.endsWith(token.text[0])) return; // the node reports the missing quote
  const source = token.text.startsWith("`") ? JSON.stringify(token.text.slice(1, -1)) : token.text;
  const all = parts(source.slice(1, -1), chosen);
  if (all.length === 1) return;
  const quote = source[0];
  // After a lone backslash, the escape of a quote in a value would end the string.
  if (all.some((part) => !Array.isArray(part) && part.replaceAll("\\\\", "").endsWith("\\"))) {
    throw new Error(`A backslash must not precede a variable: ${token.text}`);
  }
  const escape = (text) => escapeString(text, quote);
  const pattern = (values) => escape(patternOf(values));
  let content;
  if (!before?.text.endsWith("~") && allSingle(all)) {
    content = join(all, ([value]) => escape(value));
  } else if (regexOperators.has(before?.text)) {
    before.text = regexOperators.get(before.text);
    // Literal text is still spelled as in a string. Of its escape sequences, only the backslash is special in a regex.
    const literal = (c) => (c.length === 1 || c === "\\\\" ? escape(escapeRegex(c[0])) : c);
    content = join(all, pattern, (text) => text.replace(/\\.|[^\\]/g, literal));
  } else {
    content = join(all, pattern);
  }
  token.text = quote + content + quote;
}

// escapeString also hides the $ of what looks like $__range, which is substituted later.
function escapeString(text, quote) {
  const hex = (c) => `\\x${c.charCodeAt(0).toString(16).padStart(2, "0")}`;
  return text.replaceAll("\\", "\\\\").replaceAll(quote, `\\${quote}`).replace(/[\0-\x1f]|\$(?=\{?__)/g, hex);
}

// fillFilter returns a filter of the form with the chosen values.
export function fillFilter(text, chosen) {
  checkKnown(text, chosen);
  const { key, comparison, value } = parseFilter(text);
  const all = parts(value, chosen);
  if (all.length === 1) return text;
  const exact = key + comparison + join(all, ([only]) => only);
  // parseFilter trims a value, stops at a line break, and reads a leading ~ as a part of the operator.
  const survives = parseFilter(exact)?.value === exact.slice(key.length + comparison.length);
  if (!comparison.endsWith("~") && allSingle(all) && survives) return exact;
  if (comparison === "!=") throw new Error(`The filter ${text} needs a single value without surrounding spaces.`);
  const pattern = (values) => patternOf(values).replace(/\s/g, (c) => `\\x{${c.charCodeAt(0).toString(16)}}`);
  return `${key}${comparison === "!~" ? comparison : "=~"}${join(all, pattern, comparison === "=" ? escapeRegex : undefined)}`;
}

// alternativesOf parses the filters of Where into groups that must all hold. Those with = for one tag form a group, of
// which any may hold.
export function alternativesOf(filters) {
  const keyOf = (filter) => (filter.comparison === "=" && filter.value !== "" ? filter.key : filter);
  return [...Map.groupBy(filters.map(parseFilter), keyOf).values()];
}

// withoutAll drops each filter tag=$variable whose variable is All, with its alternatives. Series without the tag count
// then too.
export function withoutAll(filters, chosen) {
  const selectsAll = ({ comparison, value }) => {
    const { name, format = "optional" } = referenceIn(value) ?? {};
    return comparison === "=" && format === "optional" && chosen.get(name) !== undefined && isAll(chosen.get(name));
  };
  const dropped = alternativesOf(filters).filter((group) => group.some(selectsAll)).flat().map(filterText);
  return filters.filter((text) => !dropped.includes(filterText(parseFilter(text))));
}

// fillFilters returns the filters of Where with the chosen values.
export function fillFilters(filters, chosen) {
  const groups = alternativesOf(withoutAll(filters, chosen));
  // Several values of a tag imply tag=~.+, and a share can select by only one pattern for each tag.
  const implied = groups.filter((group) => group.length === 1).flat().filter(({ comparison, value }) => {
    const values = chosen.get(referenceIn(value)?.name);
    return comparison === "=" && values?.length > 1 && !values.includes("");
  }).map(({ key }) => `${key}=~.+`);
  return groups.filter(([first]) => !implied.includes(filterText(first))).flatMap((group) => {
    const texts = group.map((filter) => fillFilter(filterText(filter), chosen));
    const filled = texts.map(parseFilter);
    if (group.length === 1 || filled.every(({ comparison }) => comparison === "=")) return texts;
    // Patterns for one tag must all hold, so the alternatives become one.
    const patterns = filled.map(({ comparison, value }) => (comparison === "=" ? escapeRegex(value) : value));
    return `${group[0].key}=~${patterns.join("|")}`;
  });
}
