// @ts-check
// Reads a value that is typed as a chart writes it: 90 %, 1.5 GiB, 250 ms.

/** @typedef {Record<string, number>} Factors */

/** @type {Factors} */
const decimal = { "": 1, p: 1e-12, n: 1e-9, µ: 1e-6, m: 1e-3, k: 1e3, K: 1e3, M: 1e6, G: 1e9, T: 1e12, P: 1e15 };
/** @type {Factors} */
const bytes = {
  "": 1, B: 1, kB: 1e3, KB: 1e3, MB: 1e6, GB: 1e9, TB: 1e12, PB: 1e15,
  KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40, PiB: 2 ** 50,
};
/** @type {Factors} */
const seconds = { "": 1, ns: 1e-9, µs: 1e-6, us: 1e-6, ms: 1e-3, s: 1, m: 60, min: 60, h: 3600, d: 86400, w: 604800 };
const milliseconds = Object.fromEntries(Object.entries(seconds).map(([name, size]) => [name, name ? size * 1000 : 1]));

/** @type {Record<string, { symbol: string, example: string, factors: Factors }>} */
const notations = {
  number: { symbol: "", example: "0.5 or 20k", factors: decimal },
  persecond: { symbol: "/s", example: "0.5 or 20k", factors: decimal },
  seconds: { symbol: "s", example: "250 ms or 7 d", factors: seconds },
  timestamp: { symbol: "s", example: "250 ms or 7 d", factors: seconds },
  milliseconds: { symbol: "ms", example: "250 ms or 2 s", factors: milliseconds },
  bytes: { symbol: "B", example: "1.5 GiB", factors: bytes },
  bytespersecond: { symbol: "B/s", example: "50 MiB/s", factors: bytes },
  percent: { symbol: "%", example: "90 %", factors: { "": 1, "%": 1 } },
  ratio: { symbol: "%", example: "90 %", factors: { "": 0.01, "%": 0.01 } },
  // The scales of percentage.js, for values without a unit. A bare number is saved as it is.
  fraction: { symbol: "", example: "90 % or 0.9", factors: { ...decimal, "%": 0.01 } },
  quotient: { symbol: "", example: "0.9 or 90 %", factors: { ...decimal, "%": 0.01 } },
  hundredths: { symbol: "", example: "90 or 90 %", factors: { ...decimal, "%": 1 } },
};

/**
 * notationOf says how values of a unit of unit.js are typed. symbol is what a bare number means.
 * @param {string} unit
 */
export const notationOf = (unit) => (Object.hasOwn(notations, unit) ? notations[unit] : notations.number);

/**
 * parseQuantity returns the number that samples of a unit would have, or NaN if the text is no value of that unit.
 * @param {string} text
 * @param {string} unit
 */
export function parseQuantity(text, unit) {
  const { symbol, factors } = notationOf(unit);
  const [, digits, suffix = ""] = /^([+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)\s*(.*)$/i.exec(text.trim()) ?? [];
  const factor = factors[symbol.endsWith("/s") ? suffix.replace(/\/s$/, "") : suffix];
  const value = Number(digits) * factor;
  if (!Number.isFinite(value)) return NaN;
  return factor === 1 || Number.isInteger(value) ? value : Number(value.toPrecision(15)); // 57 % is exactly 0.57
}

/** @type {Record<string, string[] | undefined>} the suffixes to write by the symbol of a unit, the largest first */
const suffixes = { B: ["TiB", "TB", "GiB", "GB", "MiB", "MB", "KiB", "kB"], s: ["d", "h", "min", "s", "ms"] };

/**
 * writeQuantity returns a short text that parseQuantity reads as this value.
 * @param {number} value
 * @param {string} unit
 */
export function writeQuantity(value, unit) {
  const { symbol, factors } = notationOf(unit);
  const [, base, rate] = /^(.*?)(\/s|)$/.exec(symbol) ?? [];
  const fits = (/** @type {string} */ suffix) => {
    const count = Number((value / factors[suffix]).toFixed(2));
    return Math.abs(count) >= 1 && parseQuantity(`${count} ${suffix}`, unit) === value;
  };
  const suffix = (unit === "fraction" ? ["%"] : suffixes[base])?.find(fits) ?? base;
  const count = factors[suffix] === 1 ? value : Number((value / factors[suffix]).toPrecision(14));
  return `${count} ${suffix}`.trim() + rate;
}
