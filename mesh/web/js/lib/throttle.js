/** Limits how often a picture changes. On a large farm several frames end each second, and each picture is a request. */

/** @template T */
export class Throttle {
  #intervalMs;
  /** @type {Map<string, {value: T, version: string, since: number}>} */
  #shown = new Map();

  /** @param {number} intervalMs */
  constructor(intervalMs) {
    this.#intervalMs = intervalMs;
  }

  /**
   * Returns `value`, unless another version was first shown in the same place less than the interval ago.
   * @param {string} place
   * @param {string} version
   * @param {T} value
   */
  show(place, version, value) {
    const shown = this.#shown.get(place);
    const now = performance.now();
    if (shown?.version === version) return value;
    if (shown && now - shown.since < this.#intervalMs) return shown.value;
    this.#shown.set(place, { value, version, since: now });
    return value;
  }
}
