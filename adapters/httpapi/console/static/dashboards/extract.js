// @ts-check
// Applies the regular expression of a variable to its values. choices.js runs this module as a worker.

/**
 * extract keeps the lines that match. A group selects a part of them, and groups named text and value one part to
 * display and one for queries.
 * @param {string} regex between slashes, or else for whole lines
 * @param {string[]} lines
 */
export function extract(regex, lines) {
  const [, source = `^${regex}$`, flags = ""] = /^\/(.*)\/([gimsy]*)$/s.exec(regex) ?? [];
  const pattern = new RegExp(source, `${flags.replace("g", "")}g`);
  const choices = lines.flatMap((line) => {
    const matches = [...line.matchAll(pattern)].slice(0, flags.includes("g") ? Infinity : 1);
    const [value, text] = ["value", "text"].map((name) => matches.map(({ groups }) => groups?.[name]).find(Boolean));
    if (value || text) return { value: value ?? text, text: text ?? value };
    return matches.map(([, part = line]) => ({ value: part, text: part }));
  });
  return [...new Map(choices.map((choice) => [choice.value, choice])).values()];
}

addEventListener("message", ({ data: { regex, lines } }) => {
  try {
    postMessage(extract(regex, lines));
  } catch (failure) {
    postMessage(String(failure));
  }
});
