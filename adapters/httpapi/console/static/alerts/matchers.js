// Label matchers as Alertmanager's API has them: { name, value, isRegex, isEqual }.

export const operators = ["=", "!=", "=~", "!~"];

export const operatorOf = ({ isRegex, isEqual }) => operators[2 * Number(isRegex) + Number(!isEqual)];

export function matcher(name, operator, value) {
  return { name, value, isRegex: operator.endsWith("~"), isEqual: !operator.startsWith("!") };
}

// matchersOf returns the matchers that require all of these labels, alertname first.
export function matchersOf(labels) {
  return Object.entries(labels).map(([name, value]) => matcher(name, "=", value))
    .sort((a, b) => (b.name === "alertname") - (a.name === "alertname"));
}

// writeMatchers returns text that parseFilter reads back.
export function writeMatchers(matchers) {
  const nameOf = ({ name }) => (/^[\w.:-]+$/.test(name) ? name : JSON.stringify(name));
  return matchers.map((m) => nameOf(m) + operatorOf(m) + JSON.stringify(m.value)).join(", ");
}

const quoted = String.raw`"(?:[^"\\]|\\.)*"`;
const term = new RegExp(
  String.raw`(${quoted}|[^\s,{}"=!~]+)\s*(=~|!~|!=|=)\s*(${quoted}|[^\s,"]*)|(${quoted}|[^\s,{}]+)`, "gs");

// parseFilter splits text such as {job="node", instance=~web.*} disk into matchers and other words.
export function parseFilter(text) {
  const [matchers, words] = [[], []];
  for (const [, name, operator, value, word] of text.replace(/^\s*\{(.*)\}\s*$/s, "$1").matchAll(term)) {
    if (word === undefined) matchers.push(matcher(unquote(name), operator, unquote(value)));
    else words.push(unquote(word));
  }
  return { matchers, words };
}

function unquote(text) {
  if (!/^".*"$/s.test(text)) return text;
  try {
    return JSON.parse(text);
  } catch {
    return text.slice(1, -1); // a pattern such as "\d+" keeps its backslashes, as in the API
  }
}

// compile returns a test of labels against all matchers. It throws for a pattern that it cannot evaluate.
export function compile(matchers) {
  const tests = matchers.map(({ name, value, isRegex, isEqual }) => {
    const pattern = isRegex ? anchored(value) : null;
    return (labels) => {
      const actual = Object.hasOwn(labels, name) ? labels[name] : "";
      const plain = plainBound(name, actual);
      return (isRegex ? pattern.test(actual) || pattern.test(plain) : plain === plainBound(name, value)) === isEqual;
    };
  });
  return (labels) => tests.every((test) => test(labels));
}

// anchored translates a regular expression of RE2, which the server uses. It rejects the syntax that JavaScript would
// accept with another meaning.
export function anchored(pattern) {
  const [, flags = "", rest] = /^(?:\(\?([is]+)\))?(.*)$/s.exec(pattern);
  const unescaped = rest.replaceAll("\\\\", "");
  if (/\[:\^?[a-z]+:\]|\[\^?\]|\\[AaCQpPz]|\\x\{/.test(unescaped)) {
    throw new Error(`The browser cannot evaluate the regular expression ${pattern}.`);
  }
  try {
    const { source } = new RegExp(rest.replaceAll("(?P<", "(?<"));
    return new RegExp(`^(?:${source})$`, flags);
  } catch {
    throw new Error(`The regular expression ${pattern} is invalid, or the browser cannot evaluate it.`);
  }
}

// commonPairs returns the labels or annotations that are equal in all of a list that is not empty.
export function commonPairs(list) {
  const isCommon = ([name, value]) => list.every((pairs) => pairs[name] === value);
  return Object.fromEntries(Object.entries(list[0]).filter(isCommon));
}

// The server ignores the spelling of a bound, such as le="1.0" for le="1".
function plainBound(name, value) {
  const isBound = (name === "le" || name === "quantile") && value !== "" && Number.isFinite(Number(value));
  return isBound ? String(Number(value)) : value;
}
