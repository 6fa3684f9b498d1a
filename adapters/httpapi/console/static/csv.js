// Downloads the values of a chart as a CSV file.

import { el, escapeControls } from "./dom.js";
import { isNumber } from "./sqlrows.js";
import { isoInZone } from "./zone.js";

// csvButton downloads what data() returns: the lines of a chart, or the rows of an SQL result.
export function csvButton(data, title) {
  const save = () => {
    const all = data();
    const table = Array.isArray(all) ? ofRows(all) : ofLines(all);
    const link = el("a", { download: `${title().replace(/[^\w.-]+/g, "-").slice(0, 80)}.csv`, href: URL.createObjectURL(new Blob([table.map(line).join("")], { type: "text/csv" })) });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
  };
  return el("button", { type: "button", class: "quiet", onclick: save }, "Save as CSV");
}

// ofLines has a row for each time with a value, in the zone in use, and a column for each line.
function ofLines({ times, lines }) {
  const rows = times.map((time, i) => [isoInZone(time), ...lines.map(({ allValues }) => allValues[i])]);
  return [["time", ...lines.map(({ fullName }) => fullName)], ...rows.filter(([, ...values]) => values.some((value) => value !== null))];
}

function ofRows(rows) {
  const columns = Object.keys(rows[0] ?? {});
  return [columns, ...rows.map((row) => columns.map((name) => row[name]))];
}

const line = (cells) => `${cells.map(cell).join(",")}\r\n`;

// cell quotes a string, and prefixes ' to anything that a spreadsheet would run as a formula.
function cell(value) {
  if (value === null || value === undefined) return "";
  if (isNumber(value)) return String(value);
  const text = escapeControls((typeof value === "object" ? JSON.stringify(value) : String(value)).replace(/^[=+\-@\t\r]/, "'$&"));
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
