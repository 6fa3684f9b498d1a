// @ts-check
// Prepares any page for paper. The styles hang on a class, and not on the medium, because charts must be drawn again
// in the width and the colours of the paper before the browser takes its copy.

const pagesMax = 50; // of a table, which then has all rows that a node returns

/** @param {boolean} isPrinting */
function setPrinting(isPrinting) {
  document.documentElement.classList.toggle("printing", isPrinting);
  document.dispatchEvent(new Event("theme-changed"));
}

export function preparePrinting() {
  addEventListener("beforeprint", () => {
    for (const more of /** @type {HTMLElement[]} */ (Array.from(document.querySelectorAll(".instant > button")))) {
      for (let page = 0; page < pagesMax && !more.hidden; page++) more.click();
    }
    setPrinting(true);
  });
  addEventListener("afterprint", () => setPrinting(false));
}
