/** Decides which rows of a long list are near the browser's viewport, so that only those are drawn. */

import { redraw } from "./dom.js";

const MARGIN = 400;

export class RowWindow {
  /** The list's width in pixels, as last drawn. */
  width = 0;
  /** The distance from the top of the document to the list. */
  #top = 0;
  #isOutdated = () => false;

  /** @param {AbortSignal} signal */
  constructor(signal) {
    addEventListener("scroll", () => this.#isOutdated() && redraw(), { signal, passive: true });
    addEventListener("resize", redraw, { signal });
  }

  /**
   * Give this to the list's element as its `drawn` attribute.
   * @param {HTMLElement} element
   */
  measure = (element) => {
    const box = element.getBoundingClientRect();
    const top = Math.round(box.top + scrollY);
    if (top !== this.#top || box.width !== this.width) redraw();
    this.#top = top;
    this.width = box.width;
  };

  /**
   * The rows to draw, from `first` to before `end`, and the pixels to leave empty above and below them.
   * @param {number} rows
   * @param {number} rowHeight
   */
  visible(rows, rowHeight) {
    const drawn = this.#near(rows, rowHeight);
    this.#isOutdated = () => {
      const { first, end } = this.#near(rows, rowHeight);
      return first !== drawn.first || end !== drawn.end;
    };
    return drawn;
  }

  /**
   * @param {number} rows
   * @param {number} rowHeight
   */
  #near(rows, rowHeight) {
    const offset = scrollY - this.#top;
    const end = Math.min(rows, Math.max(1, Math.ceil((offset + innerHeight + MARGIN) / rowHeight)));
    const first = Math.max(0, Math.min(end - 1, Math.floor((offset - MARGIN) / rowHeight)));
    return { first, end, above: first * rowHeight, below: (rows - end) * rowHeight };
  }
}
