// Substitutes a dashboard's variables in queries and titles. Throughout, chosen maps the name of each variable to its
// chosen values; an empty list means all values. Those of an imported variable have the properties of Values in
// types.d.ts.

import { significant, tokenize } from "../promql/lexer.js";
import { anyOf } from "../promql/selector.js";
import { parseFilter, queries, together } from "./query.js";

const reference = /\$(?:\{([A-Za-z]\w*)(?::(regex|pipe|csv|raw|text|value))?\}|([A-Za-z]\w*))/g;
const regexOperators = new Map([["=", "=~"], ["!=", "!~"]]);

// chosenIn reads the values of variables from the parameters of a URL.
export function chosenIn(parameters, variables) {
  return new Map(variables.map(({ name }) => [name, [...new Set(parameters.getAll(`var-${name}`))].filter(Boolean)]));
}

// parts splits text into literal strings and, for each reference to a variable, the array of its values.
function parts(text, chosen) {
  const found = [];
  let end = 0;
  for (const { 0: whole, 1: braced, 2: format, 3: bare, index } of text.matchAll(reference)) {
    if (!chosen.has(braced ?? bare)) continue;
    found.push(text.slice(end, index), formatted(chosen.get(braced ?? bare), format));
    end = index + whole.length;
  }
  return [...found, text.slice(end)];
}

// formatted applies a format of Grafana, as in ${host:pipe}. The result is one value, which is also its own pattern.
function formatted(values, format) {
  if (format === undefined || values.failure !== undefined) return values;
  let text = values.join(format === "pipe" ? "|" : ",");
  if (format === "raw") text = text.replaceAll("\\\\", "\\"); // its author has escaped it for a string
  if (format === "regex") text = values.length > 1 ? `(${anyOf(values)})` : anyOf(values);
  if (values.length === 0) text = patternOf(values);
  if (format === "text") text = textOf(values);
  return Object.assign([text], { pattern: text });
}

// namesIn returns the names of the variables that a text refers to.
export const namesIn = (text) => [...text.matchAll(reference)].map(([, braced, , bare]) => braced ?? bare);

// checkKnown throws if a text needs a variable whose values could not be read.
function checkKnown(text, chosen) {
  const failure = namesIn(text).map((name) => chosen.get(name)?.failure).find(Boolean);
  if (failure !== undefined) throw failure;
}

const textOf = (values) => values.text ?? (values.length === 0 ? "All" : values.join(", "));
const join = (all, ofValues, ofLiteral = (text) => text) =>
  all.map((part) => (Array.isArray(part) ? ofValues(part) : ofLiteral(part))).join("");
const allSingle = (all) => all.every((part) => !Array.isArray(part) || part.length === 1);
const escapeRegex = (text) => anyOf([text]);

function patternOf(values) {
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
  return text.replace(reference, (whole, braced, own, bare) =>
    (chosen.has(braced ?? bare) ? formatted(chosen.get(braced ?? bare), own ?? format)[0] : whole));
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

// fillChart returns a chart with the chosen values in all its queries. SQL has no variables.
export function fillChart(chart, chosen) {
  return together(queries(chart).map((query) => {
    if (query.mode === "promql") {
      const [step, scrape] = [query.step, query.scrape].map((text) => fillPlain(text, chosen));
      const legend = fillTitle(query.legend, chosen);
      return { ...query, promql: fillPromQL(query.promql, chosen), legend, step, scrape };
    }
    if (query.mode !== "form") return query;
    const part = parseFilter(query.part) === null ? query.part : fillFilter(query.part, chosen);
    return { ...query, part, filters: query.filters.map((f) => fillFilter(f, chosen)) };
  }));
}

// undefinedIn returns the references of a chart to variables that do not exist.
export function undefinedIn(chart, chosen) {
  const texts = queries(chart).flatMap(({ mode, promql, filters, part }) =>
    ({ promql, form: [...filters, part] })[mode] ?? []);
  return [...new Set(namesIn(texts.join("\n")))].filter((name) => !chosen.has(name)).map((name) => `$${name}`);
}
