// @ts-check
// A query that leaves its dashboard, for Explore or a rule, no longer follows the variables. So All, which is a list of
// today's values, becomes PromQL that selects whatever the variable offers at the time.

import { enclosing } from "../promql/joins.js";
import { significant, tokenize } from "../promql/lexer.js";
import { quoteLabel } from "../promql/selector.js";
import { fillChart, fillForm } from "../query/fillchart.js";
import { queries, together } from "../query/query.js";
import { fillPlain, isAll, namesIn, withoutAll } from "../query/variables.js";

/**
 * @typedef {{ kind: string, text: string, scope: string }} Token
 * @typedef {{ key: Token, operator: Token, value: Token }} Matcher
 * @typedef {{ metric: string, matchers: Matcher[], first: number, last: number }} Selector with its tokens' indexes
 */

const wholeVariable = /^(["'`])\$(?:\w+|\{\w+(?::(?:regex|pipe|optional|pattern))?\})\1$/;

/**
 * detachChart is fillChart for such a query. Its field listed names the variables for which a list had to stay.
 * @param {Query} chart
 * @param {Chosen} chosen
 * @returns {Query}
 */
export function detachChart(chart, chosen) {
  return fillChart(together(queries(chart).map((/** @type {Query} */ query) => {
    const promql = resolveAll(query.promql, chosen);
    const names = [...new Set(namesIn([promql, ...withoutAll(query.filters, chosen), query.part].join("\n")))];
    const listed = names.filter((name) => chosen.get(name)?.allOf).map((name) => `$${name}`);
    return { ...detachHiddenForm(query, chosen), promql, listed: listed.join(", ") || query.listed };
  })), chosen);
}

/**
 * detachHiddenForm fills the form behind PromQL or SQL, since Explore would take its variables for text. A form that
 * cannot express the chosen values is emptied.
 * @param {Query} query
 * @param {Chosen} chosen
 * @returns {Query}
 */
function detachHiddenForm(query, chosen) {
  if (query.mode === "form") return query;
  try {
    return fillForm(query, chosen);
  } catch {
    return { ...query, metric: "", filters: [], part: "" };
  }
}

/**
 * resolveAll replaces the variables that stand for All, where PromQL can say the same.
 * @param {string} promql
 * @param {Chosen} chosen
 * @returns {string}
 */
function resolveAll(promql, chosen) {
  const all = tokenize(promql);
  const tokens = significant(all);
  const selectors = selectorsOf(tokens).map((selector) => ({ ...selector, operand: operandOf(selector, tokens) }));
  for (const { metric, matchers, operand } of selectors) {
    const written = matchers.map(textOf);
    for (const matcher of matchers) {
      const offer = offerOf(matcher, chosen);
      if (offer === undefined) continue;
      const { variable, pattern, source } = offer;
      const isImplied = source === undefined ||
        (["", metric].includes(source.metric) && source.matchers.every((one) => written.includes(textOf(one))));
      if (!isImplied) {
        if (operand === undefined || source.metric === "") continue;
        const others = new Map([...chosen].filter(([name]) => name !== variable.name)); // it may refer to itself
        // A target that is down has only up.
        const offered = resolveAll(`present_over_time(${variable.match}[${metric === "up" ? "1d" : "1h"}])`, others);
        operand.first.text = `(${operand.first.text}`;
        operand.last.text += ` and on (${matcher.key.text}) ${offered})`;
      }
      matcher.operator.text = "=~";
      const any = offer.includesMissing ? '".*"' : '".+"';
      matcher.value.text = pattern === "" ? any : `${JSON.stringify(pattern)}, ${matcher.key.text}!=""`;
    }
  }
  return all.map((token) => token?.text).join("");
}

/** @param {Matcher} matcher */
const textOf = ({ key, operator, value }) => key.text + operator.text + value.text;

/**
 * offerOf describes the values of a matcher that selects all that a variable finds in the same label.
 * @param {Matcher} matcher
 * @param {Chosen} chosen
 */
function offerOf({ key, operator, value }, chosen) {
  const values = wholeVariable.test(value.text) ? chosen.get(namesIn(value.text)[0]) : undefined;
  const variable = values?.allOf;
  // A variable without any value selects the series that lack the label.
  if (variable?.kind !== "label_values" || values?.[0] === "" || operator.text.startsWith("!")) return undefined;
  const pattern = patternOf(variable.regex ?? "");
  const isSameLabel = quoteLabel(fillPlain(variable.label, chosen)) === key.text && key.text !== "__name__";
  if (pattern === undefined || !isSameLabel) return undefined;
  const source = selectorsOf(significant(tokenize(variable.match))).at(0);
  if (source === undefined && variable.match.trim() !== "") return undefined;
  return { variable, pattern, source, includesMissing: value.text.includes(":optional}") && isAll(values) };
}

/**
 * patternOf translates the regular expression of a variable for a matcher. It returns undefined if that extracts a part
 * of each value, has variables, or may mean something else in RE2.
 * @param {string} regex as extract.js reads it
 */
function patternOf(regex) {
  if (regex === "") return "";
  const [, source = `^${regex}$`, flags = ""] = /^\/(.*)\/([gimsy]*)$/s.exec(regex) ?? [];
  const unescaped = source.replace(/\\[\WdwsDWS]/g, "x");
  if (/\\|\((?!\?:)|\[\^?\]/.test(unescaped) || flags.includes("y") || namesIn(source).length > 0) return undefined;
  return `.*(?${flags.includes("i") ? "i" : ""}:${source}).*`;
}

/**
 * @param {Token[]} tokens
 * @returns {Selector[]}
 */
function selectorsOf(tokens) {
  /** @type {Selector[]} */
  const selectors = [];
  // A metric's name may be made of variables.
  const isName = (/** @type {number} */ i) => ["metric", "variable"].includes(tokens[i]?.kind) && !tokens[i].scope;
  for (const [i, token] of tokens.entries()) {
    if ((isName(i) || token.text === "{") && !isName(i - 1)) {
      selectors.push({ metric: "", matchers: [], first: i, last: i });
    }
    const selector = selectors.at(-1);
    if (selector === undefined) continue;
    if (isName(i)) selector.metric += token.text;
    if (token.text === "}") selector.last = i;
    if (token.scope !== "matchers" || token.kind !== "string") continue;
    const [key, operator] = tokens.slice(Math.max(0, i - 2), i);
    if (operator?.kind === "operator") selector.matchers.push({ key, operator, value: token });
    else if (tokens[i + 1]?.kind !== "operator") selector.metric = token.text;
  }
  return selectors;
}

/**
 * operandOf returns the ends of the smallest instant vector that has the series of a selector, if there is one.
 * @param {Selector} selector
 * @param {Token[]} tokens
 */
function operandOf({ first, last }, tokens) {
  const next = tokens[last + 1]?.text ?? "";
  if (next !== "[" && tokens[first - 2]?.text !== "timestamp") {
    const hasOffset = /^offset$/i.test(next) && tokens[last + 2]?.kind === "duration";
    const end = hasOffset ? last + 2 : last;
    return /^(offset|@)$/i.test(tokens[end + 1]?.text) ? undefined : { first: tokens[first], last: tokens[end] };
  }
  const call = tokens[enclosing(tokens, first, -1) - 1];
  const close = tokens[enclosing(tokens, last, 1)];
  const keepsSeries = call?.kind === "function" && call.text !== "absent_over_time";
  return keepsSeries && close ? { first: call, last: close } : undefined;
}
