// Splits PromQL into tokens, for highlighting and completion. It accepts any text, since most of what an editor holds
// is incomplete; the server decides what is valid.

// The first pattern that matches wins. A string without its closing quote ends with the line.
const patterns = Object.entries({
  space: /\s+/y,
  comment: /#[^\r\n]*/y,
  string: /"(?:[^"\\\n]|\\.?)*"?|'(?:[^'\\\n]|\\.?)*'?|`[^`]*`?/y,
  variable: /\$(?:\{[\w:]*\}|\w*)/y,
  duration: /(?:\d+(?:ms|[smhdwy]))+/y,
  number: /0x[\da-f_]+|(?:\d[\d_]*\.?[\d_]*|\.\d[\d_]*)(?:e[+-]?\d+)?/iy,
  word: /[\p{L}_:][\p{L}\w:.]*/uy,
  operator: /[=!]~|[=!<>]=|[-+*/%^<>=@]/y,
  punctuation: /[^]/uy,
});

const groupings = /^(by|without|on|ignoring|group_left|group_right)$/i;
const keywords = /^(and|or|unless|atan2|offset|bool)$/i;
const bitwise = /^bit(and|or|xor)$/i; // also valid as metric names
const aggregations = /^(sum|avg|min|max|count|count_values|group|stddev|stdvar|topk|bottomk|quantile)$/i;
const insignificant = ({ kind }) => kind === "space" || kind === "comment";

// tokenize returns [{ kind, text, start, scope }], whose texts add up to the input. Words get the kinds metric, label,
// function and keyword. scope applies after the token: "matchers" in braces, "range" in square brackets, "grouping" in
// the parentheses of by (…) and the like, else "".
export function tokenize(text) {
  const tokens = [];
  let scope = "";
  let previous;
  for (let start = 0; start < text.length; start += tokens.at(-1).text.length) {
    const token = tokenAt(text, start, scope);
    scope = scopeAfter(token, previous, scope);
    token.scope = scope;
    tokens.push(token);
    if (!insignificant(token)) previous = token;
  }
  significant(tokens).forEach((token, i, all) => {
    if (token.kind === "word") token.kind = kindOfWord(token, all[i - 1], all[i + 1]);
  });
  return tokens;
}

function tokenAt(text, start, scope) {
  if (scope === "range" && text[start] === ":") return { kind: "punctuation", text: ":", start }; // of a subquery
  for (const [kind, pattern] of patterns) {
    pattern.lastIndex = start;
    const match = pattern.exec(text);
    if (match !== null) return { kind, text: match[0], start };
  }
}

function scopeAfter({ text }, previous, scope) {
  if (text === "{") return "matchers";
  if (text === "[") return "range";
  if (text === "(") return groupings.test(previous?.text) ? "grouping" : "";
  return ["}", "]", ")"].includes(text) ? "" : scope;
}

const endsOperand = ({ kind, text }) =>
  ["metric", "number", "duration", "variable"].includes(kind) || [")", "}"].includes(text);

function kindOfWord({ text, scope }, previous, next) {
  if (scope === "matchers" || scope === "grouping") return "label";
  if (groupings.test(text) || keywords.test(text)) return "keyword";
  if (bitwise.test(text) && previous !== undefined && endsOperand(previous)) return "keyword";
  if (/^(inf|nan)$/i.test(text)) return "number";
  const called = next?.text === "(" || (aggregations.test(text) && groupings.test(next?.text));
  return called ? "function" : "metric";
}

// significant returns the tokens other than spaces and comments.
export const significant = (tokens) => tokens.filter((token) => !insignificant(token));

// metricNames returns the distinct metrics that an expression names outside braces.
export function metricNames(promql) {
  return [...new Set(tokenize(promql).filter(({ kind }) => kind === "metric").map(({ text }) => text))];
}

// skeleton returns an expression without its comments, strings, labels and ranges.
export function skeleton(promql) {
  const outside = ({ kind, scope }) => scope === "" && kind !== "string";
  return significant(tokenize(promql)).filter(outside).map(({ text }) => text).join(" ").replace(/ [}\]]/g, "");
}

// oneLine returns an equivalent expression without comments and line breaks, for titles.
export function oneLine(promql) {
  const spaced = (token, i, all) => {
    const before = all[i - 1];
    if (before === undefined || before.start + before.text.length === token.start) return token.text;
    return before.text === "(" || token.text === ")" ? token.text : ` ${token.text}`;
  };
  return significant(tokenize(promql)).map(spaced).join("");
}
