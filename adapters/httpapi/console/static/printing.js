// @ts-check
// Prepares any page for paper. The styles hang on a class, and not on the medium, because charts must be drawn again
// in the width and the colours of the paper before the browser takes its copy.

const pagesMax = 50; // of a table, which then has all rows that a node returns

/** @param {string} selector */
const all = (selector) => /** @type {HTMLElement[]} */ (Array.from(document.querySelectorAll(selector)));

/** @param {HTMLElement} table */
const fittingScale = (table) => (table.parentElement?.clientWidth ?? NaN) / table.offsetWidth;

/** fitTables gives a table that is too wide a line of its own, and then scales it down if it must. */
function fitTables() {
  const wide = all(".instant table").filter((table) => fittingScale(table) < 1);
  wide.forEach((table) => table.classList.add("too-wide"));
  wide.forEach((table) => table.style.setProperty("--scale", String(Math.min(1, 0.99 * fittingScale(table)))));
}

/** @param {boolean} isPrinting */
function setPrinting(isPrinting) {
  document.documentElement.classList.toggle("printing", isPrinting);
  all(".stat").forEach((stat) => stat.dispatchEvent(new Event("printing-changed")));
  for (const table of all(".too-wide")) {
    table.classList.remove("too-wide");
    table.style.removeProperty("--scale");
  }
  if (isPrinting) fitTables();
  document.dispatchEvent(new Event("theme-changed"));
}

export function preparePrinting() {
  addEventListener("beforeprint", () => {
    for (const more of all(".instant > button")) {
      for (let page = 0; page < pagesMax && !more.hidden; page++) more.click();
    }
    setPrinting(true);
  });
  addEventListener("afterprint", () => setPrinting(false));
}
