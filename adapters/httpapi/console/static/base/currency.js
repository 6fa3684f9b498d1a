// @ts-check
// Amounts of money. The unit of a currency is "suffix:EUR", which release 7f282547 writes as "12.5 EUR".

import { number, withDecimals } from "./format.js";

const codes = "USD EUR GBP JPY AUD BRL CAD CHF CNY CZK DKK HKD ILS INR KRW MXN NOK NZD PLN SEK SGD TRY ZAR".split(" ");
const roundingErrorMax = 1e-9; // of a sum that should be 0

/** @typedef {{ code: string, sign: string, decimals: number }} Currency whose sign is its code if it has no other */

/** @type {Map<string, Currency>} */
const known = new Map();

/** The units and their labels. */
export const currencyChoices = codes.map((code) => [`suffix:${code}`, code]);

/**
 * currencyOf returns undefined for other units.
 * @param {string} unit
 */
export function currencyOf(unit) {
  const [, code] = currencyChoices.find(([name]) => name === unit) ?? [];
  if (code !== undefined && !known.has(unit)) {
    const format = new Intl.NumberFormat("en-US", { style: "currency", currency: code });
    const sign = format.formatToParts(0).find(({ type }) => type === "currency")?.value ?? code;
    known.set(unit, { code, sign, decimals: format.resolvedOptions().maximumFractionDigits ?? 2 });
  }
  return known.get(unit);
}

/**
 * withSign writes -€12.50, or -12.50 CHF.
 * @param {string} amount
 * @param {Currency} currency
 */
export function withSign(amount, { code, sign }) {
  return sign === code ? `${amount} ${code}` : amount.replace(/^-?/, (minus) => minus + sign);
}

/**
 * money writes a whole amount with the decimals of its currency. A price below the smallest coin keeps its digits.
 * @param {number} value
 * @param {Currency} currency
 * @param {number} [decimals] if the user has chosen them
 */
export function money(value, currency, decimals) {
  const size = Math.abs(value);
  if (size > Number.MAX_SAFE_INTEGER) return withSign(number(value), currency);
  const isBelowCoin = decimals === undefined && size > roundingErrorMax && size < 0.999 * 10 ** -currency.decimals;
  if (isBelowCoin) return withSign(value.toLocaleString("en-US", { maximumSignificantDigits: 3 }), currency);
  return withSign(withDecimals(value, decimals ?? currency.decimals), currency);
}

/**
 * signAsSuffix rewrites a typed "-€20k" as "-20k EUR". The sign may also follow the number.
 * @param {string} text
 * @param {Currency} currency
 */
export function signAsSuffix(text, { code, sign }) {
  return text.includes(sign) ? `${text.replace(sign, "").trim()} ${code}` : text;
}
