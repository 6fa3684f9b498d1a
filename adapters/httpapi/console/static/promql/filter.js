// @ts-check
// The conditions of the form, such as status=~5.. or value>500. Package condition has the same grammar for the API and
// the command line, and both are tested with one list of cases.

/**
 * @typedef {object} Filter
 * @property {string} key
 * @property {string} comparison
 * @property {string} value
 * @property {boolean} [ofValue] whether it compares the value of a sample, and not a tag
 */

export const filterForms = "host=web-1, host!=web-1, host=~web-.*, host!~web-.* or a comparison such as value>500";

// syntax also matches the operators of other languages, so that a rejection can give the right spelling.
const syntax = /^([^=!<>~]*)(=~|!~|!==?|==?|<>|[<>]=?|~=?)(.*)$/;
const respelt = new Map([["==", "="], ["!==", "!="], ["<>", "!="], ["~", "=~"], ["~=", "=~"]]);
const number = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;

/**
 * parseFilter returns null for a text that is no condition.
 * @param {string} text
 */
export const parseFilter = (text) => readFilter(text).filter ?? null;

/**
 * readFilter returns a condition, or else how to write it. A tag may be called value: only >, >=, <, <=, == and != with
 * a number compare the value of a sample.
 * @param {string} text
 * @returns {{ filter?: Filter, expected?: string }}
 */
export function readFilter(text) {
  const match = syntax.exec(text.trim());
  if (match === null) return { expected: filterForms };
  const [key, comparison, value] = match.slice(1).map((part) => part.trim());
  const isOrder = /^[<>]=?$/.test(comparison);
  const comparesNumber = (isOrder || ["==", "!="].includes(comparison)) && number.test(value);
  if (key === "value" && comparesNumber) return { filter: { key, comparison, value, ofValue: true } };
  if (key === "") return { expected: comparesNumber ? `value${comparison}${value}` : filterForms };
  if (key === "value" && isOrder) return { expected: `a number without a unit, such as value${comparison}500` };
  if (isOrder) { // The key may be the name of the metric, as in latency_ms>300.
    const forValue = comparesNumber ? `; for the value of samples, write value${comparison}${value}` : "";
    return { expected: patternFor({ key, comparison, value }) + forValue };
  }
  if (respelt.has(comparison)) return { expected: key + respelt.get(comparison) + value };
  return { filter: { key, comparison, value } };
}

/**
 * patternFor says what to write in place of a condition that orders the values of a tag.
 * @param {Filter} filter
 */
function patternFor({ key, comparison, value }) {
  const reason = ", since tags are compared as text";
  const [, operator, digit] = /^(>=|<)([3-5])00$/.exec(comparison + value) ?? [];
  if (operator === undefined) return `one of = != =~ !~${reason}, as in status=~5..`;
  if (operator === "<") return `${key}=~[1-${Number(digit) - 1}]..${reason}`;
  return `${key}=~${digit === "5" ? digit : `[${digit}-5]`}..${reason}`;
}

/**
 * filtersOf returns the conditions of a query's field Where.
 * @param {{ filters: string[] }} query
 */
export const filtersOf = ({ filters }) => filters.flatMap((text) => parseFilter(text) ?? []);

/**
 * comparesValue reports whether one of those conditions is on the value of samples.
 * @param {{ filters: string[] }} query
 */
export const comparesValue = (query) => filtersOf(query).some(({ ofValue }) => ofValue);
