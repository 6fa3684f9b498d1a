// @ts-check
// Splits SQL into tokens, as far as variables need that: they count neither in strings nor in comments. It accepts any
// text; the node decides what is valid.

/**
 * @typedef {object} Token
 * @property {string} kind space, comment, string, name, parameter, variable or punctuation
 * @property {string} text
 */

// The first pattern that matches wins. A string without its closing quote ends with the text.
const patterns = Object.entries({
  space: /\s+/y,
  comment: /--[^\r\n]*/y,
  string: /[eE]'(?:[^'\\]|\\[^]|'')*'?|'(?:[^']|'')*'?|(\$(?:[\p{L}_][\p{L}\w]*)?\$)[^]*?(?:\1|$)/uy,
  name: /"(?:[^"]|"")*"?|[\p{L}_][\p{L}\w$]*/uy,
  parameter: /\$\d+/y,
  variable: /\$(?:\{[\w:]*\}|\w+)/y,
  punctuation: /[^]/uy,
});

/**
 * tokenizeSQL returns tokens whose texts add up to the input.
 * @param {string} sql
 */
export function tokenizeSQL(sql) {
  /** @type {Token[]} */
  const tokens = [];
  for (let start = 0; start < sql.length; start += tokens[tokens.length - 1].text.length) {
    tokens.push(sql.startsWith("/*", start) ? blockCommentAt(sql, start) : tokenAt(sql, start));
  }
  return tokens;
}

/** @type {(sql: string, start: number) => Token} */
function tokenAt(sql, start) {
  for (const [kind, pattern] of patterns) {
    pattern.lastIndex = start;
    const match = pattern.exec(sql);
    if (match !== null) return { kind, text: match[0] };
  }
  throw new RangeError(`No token begins at ${start}.`);
}

/**
 * blockCommentAt returns a comment with the comments that are nested in it.
 * @type {(sql: string, start: number) => Token}
 */
function blockCommentAt(sql, start) {
  const rest = sql.slice(start);
  let depth = 0;
  for (const { 0: mark, index = 0 } of rest.matchAll(/\/\*|\*\//g)) {
    depth += mark === "/*" ? 1 : -1;
    if (depth === 0) return { kind: "comment", text: rest.slice(0, index + mark.length) };
  }
  return { kind: "comment", text: rest };
}

/** @param {Token[]} tokens */
export const textOf = (tokens) => tokens.map(({ text }) => text).join("");

/** @param {string} text */
export const literal = (text) => `'${text.replaceAll("'", "''")}'`;

/**
 * unquoted returns the content of a string or a name. It returns other tokens as they are.
 * @param {Token} token
 */
export function unquoted({ text }) {
  const [, quote, content] = /^(['"])([^]*)\1$/.exec(text) ?? [];
  return quote === undefined ? text : content.replaceAll(quote + quote, quote);
}
