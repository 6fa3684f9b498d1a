// @ts-check
// A dashboard's variables in SQL. Their values come from links, so the node gets them as parameters, and never in the
// text of a statement:
//
//   $filter(country, $country)   a condition, or an argument of aggregate(), that selects the chosen values
//   $promql('…', $to)            promql() with variables in its expression
//   $country                     a single value

import { enclosing } from "../promql/joins.js";
import { significant } from "../promql/lexer.js";
import { concatenation, referenceInSQL } from "./references.js";
import { literal, textOf, tokenizeSQL, unquoted } from "./sqllexer.js";
import { checkKnown, fillPromQL, isAll, namesIn, patternOf, referenceIn, singleValueOf } from "./variables.js";

/** @typedef {import("./sqllexer.js").Token} Token */

// Parameters collects the values of a statement's parameters.
class Parameters {
  /**
   * It begins with the values that a query has, except for those that an edit of its statement has left over.
   * @param {Query} query
   * @param {Token[]} tokens
   */
  constructor(query, tokens) {
    const numbers = tokens.filter(({ kind }) => kind === "parameter").map(({ text }) => Number(text.slice(1)));
    this.count = Math.max(0, ...numbers);
    this.values = arrayIn(query.parameters).slice(0, this.count);
  }

  /**
   * add returns the placeholder of a value.
   * @param {string | string[]} value
   */
  add(value) {
    this.values.push(value);
    this.count++;
    return `$${this.count}`;
  }
}

/**
 * arrayIn returns no values for what is no JSON array. The node then names the parameter that lacks its value.
 * @param {string} json
 * @returns {unknown[]}
 */
function arrayIn(json) {
  try {
    const values = JSON.parse(json);
    return Array.isArray(values) ? values : [];
  } catch {
    return [];
  }
}

/**
 * fillSQL returns the fields sql and parameters of a query with the chosen values. An expression of $promql() stays in
 * its place, where the console finds its selectors, until requestOf makes it a parameter.
 * @param {Query} query
 * @param {Chosen} chosen
 */
export function fillSQL(query, chosen) {
  const all = tokenizeSQL(query.sql);
  /** @type {Token[]} */
  const tokens = significant(all);
  const parameters = new Parameters(query, tokens);
  for (const [i, token] of tokens.entries()) {
    if (isExpression(tokens, i)) token.text = literal(fillPromQL(unquoted(token), chosen));
    else if (token.kind === "string") checkString(tokens, i, chosen);
    else if (token.text === "$filter" && tokens[i + 1]?.text === "(") fillCondition(all, token, chosen, parameters);
    else if (isReference(tokens, i, chosen)) token.text = parameters.add(singleValueOf(token.text, chosen));
  }
  return { sql: textOf(all), parameters: parameters.values.length === 0 ? "" : JSON.stringify(parameters.values) };
}

/**
 * requestOf returns the body of POST /sql for a query without a dashboard's variables.
 * @param {Query} query
 * @param {{ inSQL: (text: string) => string, inPromQL: (text: string) => string }} fillTimes
 */
export function requestOf(query, { inSQL, inPromQL }) {
  const all = tokenizeSQL(query.sql);
  /** @type {Token[]} */
  const tokens = significant(all);
  const parameters = new Parameters(query, tokens);
  for (const [i, token] of tokens.entries()) {
    if (!isExpression(tokens, i)) continue;
    tokens[i - 2].text = "promql";
    token.text = parameters.add(inPromQL(unquoted(token)));
  }
  const statement = inSQL(textOf(all));
  return parameters.values.length === 0 ? statement : { statement, parameters: parameters.values };
}

/** @type {(tokens: Token[], i: number) => boolean} */
const isExpression = (tokens, i) =>
  /^'[^]*'$/.test(tokens[i].text) && tokens[i - 1]?.text === "(" && tokens[i - 2]?.text === "$promql";

/**
 * isReference reports whether a token is a variable of the dashboard. One that is named like $from needs braces.
 * @type {(tokens: Token[], i: number, chosen: Chosen) => boolean}
 */
function isReference(tokens, i, chosen) {
  const { kind, text } = tokens[i];
  const name = kind === "variable" ? referenceIn(text)?.name : undefined;
  return name !== undefined && chosen.has(name) && (text.startsWith("${") || text === referenceInSQL(name));
}

/**
 * calledAround returns the name of the function among whose arguments a token is, in lower case.
 * @type {(tokens: Token[], i: number) => string | undefined}
 */
const calledAround = (tokens, i) => tokens[enclosing(tokens, i, -1) - 1]?.text.toLowerCase();

/**
 * checkString throws if a string refers to a variable, since the node would take that for text.
 * @type {(tokens: Token[], i: number, chosen: Chosen) => void}
 */
function checkString(tokens, i, chosen) {
  const isInDollars = tokens[i].text.startsWith("$");
  const text = isInDollars ? tokens[i].text.replace(/^\$[^$]*\$|\$[^$]*\$$/g, "") : unquoted(tokens[i]);
  const name = namesIn(text).find((/** @type {string} */ one) => chosen.has(one));
  if (name === undefined) return;
  throw new Error(`In an SQL string, $${name} is only text. ${remedyFor(tokens, i, { text, name, chosen })}`);
}

/** @type {(tokens: Token[], i: number, found: { text: string, name: string, chosen: Chosen }) => string} */
function remedyFor(tokens, i, { text, name, chosen }) {
  if (calledAround(tokens, i) === "promql") {
    return `Write $promql(…) in place of promql(…), and "\${${name}:optional}" if All should include series ` +
      "without the label.";
  }
  const before = textOf(tokens.slice(Math.max(0, i - 3), i).map((token) => ({ ...token, text: ` ${token.text}` })));
  const [, tag, column] = /(?:"tag\.([^"]+)" : | ((?:\w+ \. )?(?:\w+|"[^"]+")) )=$/.exec(before) ?? [];
  if (referenceIn(text) !== undefined && (tag ?? column) !== undefined) {
    const selected = column ?? (/^\w+$/.test(tag) ? tag : `"${tag}"`);
    return `Write $filter(${selected}, $${name}) in place of the ${tag === undefined ? "comparison" : "argument"}.`;
  }
  const format = calledAround(tokens, i)?.startsWith("regexp_") ? "pattern" : undefined;
  return `Write ${concatenation(text, [...chosen.keys()], format)} in place of the string, or select by a tag with ` +
    `$filter(tag, $${name}).`;
}

/**
 * fillCondition replaces a call of $filter(), whose other tokens become empty.
 * @type {(all: Token[], start: Token, chosen: Chosen, parameters: Parameters) => void}
 */
function fillCondition(all, start, chosen, parameters) {
  /** @type {Token[]} */
  const tokens = significant(all);
  const first = tokens.indexOf(start);
  const last = enclosing(tokens, first + 2, 1);
  const reference = last >= first + 5 && tokens[last - 2].text === "," ? referenceIn(tokens[last - 1].text) : undefined;
  if (reference === undefined || reference.format !== undefined) {
    throw new Error("$filter() takes a column and a variable, as in $filter(country, $country).");
  }
  const values = chosen.get(reference.name);
  if (values === undefined) throw new Error(`This dashboard has no variable $${reference.name}.`);
  checkKnown(tokens[last - 1].text, chosen);
  const column = all.slice(all.indexOf(tokens[first + 2]), all.indexOf(tokens[last - 3]) + 1);
  const isArgument = calledAround(tokens, first) === "aggregate" && tokens[first - 1].text === ",";
  if (isArgument && column.length > 1) throw new Error("In aggregate(), $filter() takes the name of a tag.");
  const text = isArgument ? argumentOf(unquoted(column[0]), values, parameters) :
    conditionOf(textOf(column), values, parameters);
  const replaced = all.slice(all.indexOf(start), all.indexOf(tokens[last]) + 1);
  if (text === "") replaced.push(tokens[first - 1]); // the comma before the argument
  for (const token of replaced) Object.assign(token, { kind: "space", text: "" });
  Object.assign(start, { kind: "name", text });
}

/**
 * isList is false for the all value of an imported variable, and for the empty value, which selects a missing tag.
 * @param {Values} values
 */
const isList = (values) => values.length > 0 && !values.includes("");

/** @type {(column: string, values: Values, parameters: Parameters) => string} */
function conditionOf(column, values, parameters) {
  if (isAll(values)) return "true";
  if (!isList(values)) return `regexp_full_match(coalesce(${column}, ''), ${parameters.add(patternOf(values))})`;
  const operand = /^[\w."]+$/.test(column) ? column : `(${column})`;
  return `(${operand} = ANY(${parameters.add([...values])}))`;
}

/** @type {(tag: string, values: Values, parameters: Parameters) => string} */
function argumentOf(tag, values, parameters) {
  if (isAll(values)) return "";
  const [prefix, value] = isList(values) ? ["tag", [...values]] : ["match", patternOf(values) || "^$"];
  return `"${prefix}.${tag.replaceAll('"', '""')}" := ${parameters.add(value)}`;
}
