// @ts-check
// The steps of TestFirefox. They run in the console's page.

/** @param {unknown} text */
const report = (text) => fetch("/report", { method: "POST", body: new URLSearchParams({ text: String(text) }) });

addEventListener("error", ({ message, filename }) => report(`${filename}: ${message}`));
addEventListener("unhandledrejection", ({ reason }) => report(`${reason}\n${reason?.stack}`));
addEventListener("securitypolicyviolation", ({ blockedURI }) => report(`the policy blocks ${blockedURI}`));

/** @param {string} selector */
const all = (selector) => /** @type {HTMLInputElement[]} */ ([...document.querySelectorAll(selector)]);

/** @param {() => unknown} condition */
async function until(condition) {
  for (let attempt = 0; !condition(); attempt++) {
    if (attempt === 900) throw new Error(`Waited for ${condition} at ${location.hash}:\n${document.body.innerText}`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

/** @param {string} label */
async function click(label) {
  const find = () => all("a, button").find((control) => control.checkVisibility() && control.textContent === label);
  await until(find);
  find()?.click();
}

async function visitPages() {
  const pages = {
    overview: "Active series", metrics: "queue", alerts: "Silences", cluster: "forever", dashboards: "Shop",
    "explore?metric=queue&by=host": "2 lines", "explore?mode=promql&promql=sum(queue)&style=bars": "Save as CSV",
  };
  for (const [address, text] of Object.entries(pages)) {
    location.hash = `#/${address}`;
    await new Promise((resolve) => addEventListener("hashchange", resolve, { once: true }));
    await until(() => all("main")[0].innerText.includes(text) && all(".result.loading").length === 0);
    await until(() => document.documentElement.scrollWidth <= innerWidth);
  }
  const canvas = /** @type {HTMLCanvasElement} */ (document.querySelector(".chart canvas"));
  await until(() => canvas.getContext("2d")?.getImageData(0, 0, canvas.width, canvas.height).data.some(Boolean));
}

async function useDashboard() {
  const total = () => all(".as-stat dd")[0]?.textContent;
  location.hash = "#/dashboards?name=Shop&refresh=1s&span=15m";
  await until(() => total() === "3");

  const send = fetch;
  const held = new Promise((resolve) => addEventListener("release", resolve));
  window.fetch = (url, options) => (url === "/report" ? send(url, options) : held.then(() => send(url, options)));
  const headers = { Authorization: "Bearer local-dev-token-123" };
  await send("/write", { method: "POST", headers, body: "queue,site=east,host=b value=7" });
  await until(() => all(".old-values")[0]?.checkVisibility({ visibilityProperty: true }));
  dispatchEvent(new Event("release"));
  await until(() => total() === "8" && all(".old-values").length === 0);

  await click("Edit the dashboard");
  await click("Rename");
  all("dialog input")[0].value = "Store";
  await click("Save");
  await until(() => document.title.startsWith("Store") && total() === "8");
}

addEventListener("load", () => visitPages().then(useDashboard).then(() => report("passed"), report));
