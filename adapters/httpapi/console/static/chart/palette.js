// The colours of style.css, for canvases, and which of them each line has.

const colors = 10; // --line-0 … of style.css
const dashes = [[], [8, 4], [2, 3], [12, 3, 2, 3], [5, 3, 2, 3, 2, 3]]; // dash and gap lengths in pixels; one pattern per cycle of the colours
const styles = colors * dashes.length;

// Without a type, the style sheet's colours would be read as text that a canvas does not understand.
const named = ["--page", "--grid", "--soft", "--selection", "--good", "--poor", "--bad", "--neutral", "--marker"];
for (const name of [...named, ...Array.from({ length: colors }, (_, i) => `--line-${i}`)]) {
  CSS.registerProperty({ name, syntax: "<color>", inherits: true, initialValue: "gray" });
}

// palette returns the colours as the style sheet has them for the theme.
export function palette() {
  const style = getComputedStyle(document.documentElement);
  const read = (name) => style.getPropertyValue(name);
  return {
    page: read("--page"), grid: read("--grid"), soft: read("--soft"), selection: read("--selection"),
    levels: { ok: read("--good"), warning: read("--poor"), critical: read("--bad") },
    neutral: read("--neutral"), marker: read("--marker"),
    lines: Array.from({ length: colors }, (_, i) => read(`--line-${i}`)),
  };
}

// neutralSlot is that of a line which stands for no series of its own.
export const neutralSlot = -1;

// lineStyle returns the dashes and the colour of the line with a number of slotsOf: as the theme has it, and as a variable.
export function lineStyle({ lines, neutral }, slot) {
  if (slot === neutralSlot) return { color: neutral, variable: "var(--neutral)", dash: [] };
  return { color: lines[slot % colors], variable: `var(--line-${slot % colors})`, dash: dashes[Math.floor(slot / colors) % dashes.length] };
}

// lineMark paints an element like a line, for the places that name it.
export function lineMark(element, { variable, dash }) {
  const ends = dash.map((_, i) => dash.slice(0, i + 1).reduce((a, b) => a + b));
  const parts = ends.map((end, i) => `${i % 2 === 0 ? variable : "transparent"} ${end - dash[i]}px ${end}px`);
  element.style.background = dash.length === 0 ? variable : `repeating-linear-gradient(90deg, ${parts.join(", ")})`;
  return element;
}

const slotsMax = 10_000;

// slotsOf returns a number for each line, by which it has its colour and dashes. slots remembers them by key: while any of
// the lines is still there, each keeps its number, or gets it back, so it looks the same in every span, order and language.
export function slotsOf(keys, slots) {
  if (slots.size > slotsMax || !keys.some((key) => slots.has(key))) slots.clear(); // other lines altogether
  const others = new Set(slots.values()); // also those of lines that may come back
  const taken = new Set();
  const found = keys.map((key) => {
    const slot = taken.has(slots.get(key)) ? undefined : slots.get(key);
    if (slot !== undefined) taken.add(slot);
    return slot;
  });
  let [unused, free] = [0, 0];
  const next = () => {
    while (taken.has(unused) || others.has(unused)) unused++;
    while (taken.has(free)) free++;
    return unused < styles ? unused : free;
  };
  const missing = keys.map((_, i) => i).filter((i) => found[i] === undefined);
  for (const i of missing.sort((a, b) => collator.compare(keys[a], keys[b]))) {
    found[i] = next();
    taken.add(found[i]);
    slots.set(keys[i], found[i]);
  }
  return found;
}

const collator = new Intl.Collator("en", { numeric: true });
