/** Turns mouse, touch and keyboard input on the stage into camera moves. */

/**
 * Distances are fractions of the stage's height.
 * @typedef {object} Moves
 * @property {(across: number, down: number) => void} turn
 * @property {(across: number, down: number) => void} pan
 * @property {(factor: number) => void} zoom
 * @property {() => void} reset
 */

const KEY_STEP = 1 / 12;
export const ZOOM_STEP = 1.25;
/** @type {Record<string, [across: number, down: number]>} */
const ARROWS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
/** Pixels for each unit of `WheelEvent.deltaY`, by `deltaMode`. */
const WHEEL_UNITS = [1, 30, 300];
const RIGHT_BUTTON = 2;

/**
 * Returns the attributes for the stage's element.
 * @param {Moves} moves
 */
export function gestures(moves) {
  /** @type {Map<number, {x: number, y: number}>} */
  const pointers = new Map();

  /** @param {PointerEvent & {currentTarget: HTMLElement}} event */
  function onpointerdown(event) {
    event.currentTarget.setPointerCapture(event.pointerId);
    pointers.set(event.pointerId, { x: event.clientX, y: event.clientY });
  }

  /** @param {PointerEvent & {currentTarget: HTMLElement}} event */
  function onpointermove(event) {
    const before = pointers.get(event.pointerId);
    if (!before) return;
    const now = { x: event.clientX, y: event.clientY };
    pointers.set(event.pointerId, now);
    const { clientHeight } = event.currentTarget;
    const [across, down] = [(now.x - before.x) / clientHeight, (now.y - before.y) / clientHeight];
    const other = [...pointers.values()].find((pointer) => pointer !== now);
    if (other) {
      const [apart, wasApart] = [now, before].map(({ x, y }) => Math.max(1, Math.hypot(x - other.x, y - other.y)));
      moves.pan(across / 2, down / 2);
      moves.zoom(apart / wasApart);
    } else if (event.shiftKey || event.buttons & RIGHT_BUTTON) moves.pan(across, down);
    else moves.turn(across, down);
  }

  /** @param {PointerEvent} event */
  function onpointerup(event) {
    pointers.delete(event.pointerId);
  }

  /** @param {WheelEvent} event */
  function onwheel(event) {
    event.preventDefault();
    moves.zoom(Math.exp((-event.deltaY * WHEEL_UNITS[event.deltaMode]) / 600));
  }

  /** @param {KeyboardEvent} event */
  function onkeydown(event) {
    if (event.ctrlKey || event.altKey || event.metaKey) return;
    const arrow = ARROWS[event.key];
    if (arrow) (event.shiftKey ? moves.pan : moves.turn)(arrow[0] * KEY_STEP, arrow[1] * KEY_STEP);
    else if (event.key === "+" || event.key === "=") moves.zoom(ZOOM_STEP);
    else if (event.key === "-") moves.zoom(1 / ZOOM_STEP);
    else if (event.key === "Home") moves.reset();
    else return;
    event.preventDefault();
  }

  const oncontextmenu = (/** @type {Event} */ event) => event.preventDefault();
  return { onpointerdown, onpointermove, onpointerup, onpointercancel: onpointerup, onwheel, onkeydown, oncontextmenu };
}
