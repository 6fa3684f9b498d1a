// @ts-check
// How the translations of the form refer to a dashboard's variables, so that they select what the form selects for All,
// for one value and for several. Only the editor of a panel knows variables; elsewhere $name is text.

import { parseFilter } from "../promql/filter.js";
import { anyOf } from "../promql/selector.js";
import { filterText } from "./request.js";
import { literal } from "./sqllexer.js";
import { alternativesOf, referenceIn, splitReferences } from "./variables.js";

/**
 * @typedef {import("../promql/filter.js").Filter} Filter
 * @typedef {{ name: string, format?: string }} Reference
 */

const builtInSQL = ["from", "to", "window", "window_zone", "bucket", "filter", "promql"];

/** @type {(name: string, format?: string) => string} */
const braced = (name, format) => `\${${name}${format === undefined ? "" : `:${format}`}}`;

/** @type {(name: string, format?: string) => string} */
export const referenceInSQL = (name, format) =>
  (format === undefined && !builtInSQL.includes(name) ? `$${name}` : braced(name, format));

/** @type {(text: string, names: string[]) => (string | Reference)[]} */
const split = splitReferences;

/** @type {(text: string, names: string[]) => boolean} */
export const hasReference = (text, names) => split(text, names).length > 1;

/**
 * wholeVariable returns the name of the variable if a filter is exactly tag=$variable.
 * @type {(filter: Filter, names: string[]) => string | undefined}
 */
function wholeVariable({ comparison, value }, names) {
  const reference = referenceIn(value);
  const isWhole = comparison === "=" && reference !== undefined && names.includes(reference.name);
  return isWhole && reference.format === undefined ? reference.name : undefined;
}

/**
 * asPattern returns a regular expression for the value of a filter, whose variables may have several values.
 * @type {(filter: Filter, names: string[]) => string}
 */
function asPattern({ comparison, value }, names) {
  const isPattern = comparison.endsWith("~");
  return split(value, names).map((part) => {
    if (typeof part === "string") return isPattern ? part : anyOf([part]);
    return braced(part.name, part.format ?? (isPattern ? "pattern" : "regex"));
  }).join("");
}

/**
 * withReferences rewrites the conditions of the form for its translation.
 * @param {Query} query
 * @returns {Query}
 */
export function withReferences(query) {
  const { variables: names = [] } = query;
  if (names.length === 0) return query;
  const filters = alternativesOf(query.filters).flatMap((/** @type {Filter[]} */ group) => {
    const [{ key, comparison }] = group;
    if (comparison !== "=" || !group.some(({ value }) => hasReference(value, names))) return group.map(filterText);
    const alternatives = group.map((filter) => {
      const name = wholeVariable(filter, names);
      return name === undefined ? asPattern(filter, names) : braced(name, "optional");
    });
    const isSole = group.length === 1 && wholeVariable(group[0], names) !== undefined;
    return `${key}${isSole ? "=" : "=~"}${alternatives.join("|")}`;
  });
  const part = parseFilter(query.part);
  if (part === null || !hasReference(part.value, names)) return { ...query, filters };
  // The parentheses keep the spaces around a value.
  return { ...query, filters, part: `${part.key}${part.comparison[0]}~(?:${asPattern(part, names)})` };
}

/**
 * optionalVariable returns $name for a filter that withReferences has made of tag=$name.
 * @type {(filter: Filter, names?: string[]) => string | undefined}
 */
export function optionalVariable({ comparison, value }, names = []) {
  const reference = referenceIn(value);
  const isOptional = comparison === "=" && reference?.format === "optional" && names.includes(reference.name);
  return isOptional ? `$${reference.name}` : undefined;
}

/**
 * concatenation returns the SQL for a text, with its variables outside the quotes.
 * @param {string} text
 * @param {string[]} names
 * @param {string} [format] for the variables without one
 */
export function concatenation(text, names = [], format = undefined) {
  const operands = split(text, names).filter((part) => part !== "").map((part) =>
    (typeof part === "string" ? literal(part) : referenceInSQL(part.name, part.format ?? format)));
  return operands.length > 1 ? `(${operands.join(" || ")})` : operands[0] ?? "''";
}
