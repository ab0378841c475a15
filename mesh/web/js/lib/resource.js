/** Data that a view loads from the node, and loads again when it is out of date. */

import { ApiError } from "./api.js";
import { redraw } from "./dom.js";

const RETRY_MS = 3000;

/** @template T */
export class Resource {
  /** @type {T | undefined} */
  value;
  /** The message of the last request, if it failed. */
  error = "";
  #load;
  #signal;
  #intervalMs;
  #loading = false;
  /** @type {unknown} */
  #loaded = Symbol();

  /**
   * @param {() => Promise<T>} load
   * @param {AbortSignal} signal The view's. Nothing is loaded once it is aborted.
   * @param {number} intervalMs The shortest time between two requests.
   */
  constructor(load, signal, intervalMs = 0) {
    this.#load = load;
    this.#signal = signal;
    this.#intervalMs = intervalMs;
  }

  /**
   * Returns the newest value, and starts loading if it was not loaded for `version`. Call it while drawing.
   * @param {unknown} [version] Anything that changes when the data does.
   */
  read(version) {
    if (version !== this.#loaded && !this.#loading && !this.#signal.aborted) this.#refresh(version);
    return this.value;
  }

  /** @param {unknown} version */
  async #refresh(version) {
    this.#loading = true;
    let pause = this.#intervalMs;
    try {
      this.value = await this.#load();
      this.error = "";
      this.#loaded = version;
    } catch (error) {
      if (this.#signal.aborted) return;
      if (!(error instanceof ApiError)) throw error;
      this.error = error.message;
      if (error.status >= 400 && error.status < 500 && error.status !== 429) this.#loaded = version;
      else pause = RETRY_MS;
    }
    redraw();
    setTimeout(() => {
      this.#loading = false;
      redraw();
    }, pause);
  }
}
