// @ts-check
// The numbers of SQL results, which keep all the digits that the node wrote.

/** A BIGINT or DECIMAL that has more digits than a number holds. */
export class LongNumber extends Number {
  /** @param {string} digits */
  constructor(digits) {
    super(digits);
    this.digits = digits;
  }

  toString() {
    return this.digits;
  }
}

/**
 * keepDigits is a reviver for JSON.parse.
 * @param {string} _key
 * @param {unknown} value
 * @param {{source?: string}} [context]
 */
export function keepDigits(_key, value, context) {
  const source = context?.source ?? "";
  const isLong = typeof value === "number" && /^-?[\d.]{16,}$/.test(source);
  return isLong && source.replace(/\.0*$/, "") !== String(value) ? new LongNumber(source) : value;
}

/** @param {unknown} value */
export const isNumber = (value) => typeof value === "number" || value instanceof LongNumber;
