// @ts-check
// What is wrong with the parameters of a chart that somebody has edited by hand.

import { parameterNames, unreadableIn } from "../query/unreadable.js";
import { nearest } from "./missing.js";

const typoLengthMin = 4; // any shorter name is near another

/**
 * typosIn returns errors, with which a chart would show another number than its author meant, and warnings. A name
 * that resembles no setting may be a program's own.
 * @param {string} search the part of the chart's URL after "?"
 */
export function typosIn(search) {
  const { messages: errors, unknown } = unreadableIn(search);
  const warnings = [];
  for (const name of unknown) {
    const near = name.length < typoLengthMin ? "" : nearest(name, parameterNames);
    if (near === name) errors.push(`The setting ${name} belongs to the chart, and not to one of its further queries.`);
    else if (near !== "") errors.push(`There is no setting ${name}. The nearest is ${near}.`);
    else warnings.push(`There is no setting ${name}, so it is ignored.`);
  }
  return { errors, warnings };
}
