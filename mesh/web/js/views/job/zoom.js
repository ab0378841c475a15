/** Zooming and panning a picture inside its stage, by mouse, touch and keyboard. */

import { redraw } from "../../lib/dom.js";

const MAX_SCALE = 32;

export class Zoom {
  /** Screen pixels for each pixel of the picture, or 0 to fit it into the stage. */
  #scale = 0;
  /** The offset of the picture's centre from the stage's, in screen pixels. */
  #x = 0;
  #y = 0;
  #stage = { width: 1, height: 1 };
  #picture = { width: 1, height: 1 };
  /** @type {Map<number, {x: number, y: number}>} */
  #pointers = new Map();

  get #fitting() {
    return Math.min(this.#stage.width / this.#picture.width, this.#stage.height / this.#picture.height);
  }

  get scale() {
    return this.#scale || this.#fitting;
  }

  get fitted() {
    return this.#scale === 0;
  }

  /** Attributes for the stage's element. */
  get stage() {
    return {
      class: !this.fitted && "zoomed",
      drawn: this.#measure,
      onwheel: this.#onWheel,
      onpointerdown: this.#onPress,
      onpointermove: this.#pointers.size > 0 && this.#onMove,
      onpointerup: this.#onRelease,
      onpointercancel: this.#onRelease,
      ondblclick: () => this.toggle(),
    };
  }

  /**
   * The style of the picture's element, whose top left corner is at the stage's centre before this is applied.
   * @param {number} width
   * @param {number} height
   */
  style(width, height) {
    this.#picture = { width, height };
    const { scale } = this;
    return {
      width: `${width * scale}px`,
      height: `${height * scale}px`,
      translate: `calc(${this.#x}px - 50%) calc(${this.#y}px - 50%)`,
      "image-rendering": !this.fitted && scale >= 2 ? "pixelated" : "auto",
    };
  }

  /** Switches between fitting the picture and showing its pixels one to one. */
  toggle() {
    this.#scale = this.fitted ? 1 : 0;
    this.#x = this.#y = 0;
  }

  /**
   * Zooms by a factor, around a point that is given relative to the stage's centre.
   * @param {number} factor
   */
  by(factor, x = 0, y = 0) {
    const before = this.scale;
    this.#scale = Math.min(MAX_SCALE, Math.max(Math.min(1, this.#fitting), before * factor));
    const grown = this.#scale / before - 1;
    if (this.#scale === this.#fitting) this.#scale = 0;
    this.pan((this.#x - x) * grown, (this.#y - y) * grown);
  }

  /**
   * @param {number} x
   * @param {number} y
   */
  pan(x, y) {
    const maxX = Math.max(0, this.#picture.width * this.scale - this.#stage.width) / 2;
    const maxY = Math.max(0, this.#picture.height * this.scale - this.#stage.height) / 2;
    this.#x = Math.min(maxX, Math.max(-maxX, this.#x + x));
    this.#y = Math.min(maxY, Math.max(-maxY, this.#y + y));
  }

  /** @param {HTMLElement} stage */
  #measure = ({ clientWidth: width, clientHeight: height }) => {
    if (width !== this.#stage.width || height !== this.#stage.height) redraw();
    this.#stage = { width, height };
  };

  /** @param {WheelEvent & {currentTarget: Element}} event */
  #onWheel = (event) => {
    // The wheel scrolls the page until the user has zoomed in or holds Ctrl. A pinch on a touchpad counts as Ctrl.
    if (this.fitted && !event.ctrlKey) return;
    event.preventDefault();
    const { x, y } = fromCentre(event);
    this.by(Math.exp(-event.deltaY / 300), x, y);
  };

  /** @param {PointerEvent & {currentTarget: Element}} event */
  #onPress = (event) => {
    event.currentTarget.setPointerCapture(event.pointerId);
    this.#pointers.set(event.pointerId, fromCentre(event));
  };

  /** @param {PointerEvent & {currentTarget: Element}} event */
  #onMove = (event) => {
    const before = this.#pointers.get(event.pointerId);
    if (!before) return;
    const now = fromCentre(event);
    this.#pointers.set(event.pointerId, now);
    const other = [...this.#pointers.values()].find((pointer) => pointer !== now);
    if (!other) return this.pan(now.x - before.x, now.y - before.y);
    const [apart, wasApart] = [now, before].map(({ x, y }) => Math.max(1, Math.hypot(x - other.x, y - other.y)));
    this.by(apart / wasApart, other.x, other.y);
  };

  /** @param {PointerEvent} event */
  #onRelease = (event) => {
    this.#pointers.delete(event.pointerId);
  };
}

/** @param {MouseEvent & {currentTarget: Element}} event */
function fromCentre({ clientX, clientY, currentTarget }) {
  const box = currentTarget.getBoundingClientRect();
  return { x: clientX - box.left - box.width / 2, y: clientY - box.top - box.height / 2 };
}
