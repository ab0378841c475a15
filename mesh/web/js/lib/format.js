/** Numbers, sizes and times as text. */

const numbers = new Intl.NumberFormat("en");
const moments = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: "short" });

/** @param {number} value */
export function number(value) {
  return numbers.format(value);
}

/**
 * @param {number} amount
 * @param {string} noun In the singular.
 */
export function count(amount, noun) {
  return `${number(amount)} ${noun}${amount === 1 ? "" : "s"}`;
}

/** @param {string} path */
export function siteName(path) {
  return path || "Unnamed site";
}

/** @param {number} fraction */
export function percent(fraction) {
  return `${Math.floor(fraction * 100)}%`;
}

/** @param {number} seconds */
export function duration(seconds) {
  if (seconds < 9.95) return `${Number(seconds.toFixed(seconds < 1 ? 2 : 1))} s`;
  const whole = Math.round(seconds);
  if (whole < 60) return `${whole} s`;
  if (whole < 3600) return units(Math.floor(whole / 60), "min", whole % 60, "s");
  if (whole < 86400) return units(Math.floor(whole / 3600), "h", Math.floor(whole / 60) % 60, "min");
  return units(Math.floor(whole / 86400), "d", Math.floor(whole / 3600) % 24, "h");
}

/**
 * @param {number} large
 * @param {string} largeUnit
 * @param {number} small
 * @param {string} smallUnit
 */
function units(large, largeUnit, small, smallUnit) {
  return small ? `${large} ${largeUnit} ${small} ${smallUnit}` : `${large} ${largeUnit}`;
}

/** @param {number} size */
export function bytes(size) {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, size)) / 3));
  const value = size / 1000 ** power;
  return `${Number(value.toFixed(value < 10 ? 1 : 0))} ${["B", "kB", "MB", "GB", "TB"][power]}`;
}

/**
 * The time of day, with the date unless it is today.
 * @param {number} unixMs
 */
export function moment(unixMs) {
  return (new Date(unixMs).toDateString() === new Date().toDateString() ? clock : moments).format(unixMs);
}

/** @param {string} text */
export function capitalised(text) {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
