// @ts-check
// Separates what a warning says about the numbers, which every reader needs, from its advice for the panel's author.

// The advice is the end of a warning, from the first sentence that begins like this.
const advice = new RegExp("(?:^|(?<=\\.) )(?:Under Options, |Narrow the query|For (?:events|what happened|those of)" +
  "|To include every event|Click its tab|Use the form|This differs from the form|Table has all rows).*$", "s");

/**
 * splitAdvice returns the two parts of a warning, either of which may be empty.
 * @param {string} warning
 */
export function splitAdvice(warning) {
  const { index = warning.length } = advice.exec(warning) ?? {};
  return { fact: warning.slice(0, index), advice: warning.slice(index).replace("Under Options, ", "In its editor, ") };
}
