/** Shows actions as buttons, and applies them to several jobs or machines at once. */

import { ApiError } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { icon } from "../lib/icons.js";
import { notify } from "../lib/notices.js";

/**
 * @template T
 * @typedef {object} Action
 * @property {string} label It ends in an ellipsis if a dialog follows.
 * @property {import("../lib/icons.js").IconName} [icon] An action without an icon goes into the menu.
 * @property {boolean} [danger]
 * @property {boolean} [single] Whether it is offered only for one item at a time.
 * @property {(item: T) => boolean} applies Whether it makes sense, and the user has the right.
 * @property {(items: T[]) => Promise<unknown>} run It gets the items that it applies to.
 */

const PARALLEL_REQUESTS = 4;
const MAX_LISTED = 5;

/**
 * @template T
 * @param {Action<T>[]} actions
 * @param {T[]} items
 */
export function actionBar(actions, items) {
  const offered = actions.filter((action) => (!action.single || items.length === 1) && items.some(action.applies));
  /** @param {Action<T>} action */
  function button(action) {
    const onclick = () => action.run(items.filter(action.applies)).catch(showFailure);
    const attributes = { key: action.label, type: "button", class: action.danger && "danger", onclick };
    return h("button", attributes, action.icon && icon(action.icon), action.label);
  }
  const rest = offered.filter((action) => !action.icon);
  return [offered.filter((action) => action.icon).map(button), rest.length > 0 && menu(rest.map(button))];
}

/**
 * Reports what machines have answered to an order. Throws an ApiError if none has taken it.
 * @param {Api.OrderResults["results"]} results
 */
export function reportOrders(results) {
  const failed = results.filter(({ outcome }) => ["refused", "too-old", "impossible"].includes(outcome));
  const taken = results.filter((result) => !failed.includes(result));
  const [good, bad] = [taken, failed].map((some) => lines(some.map((result) => result.message)));
  if (!good) throw new ApiError(bad, 0);
  notify("good", good);
  if (bad) notify("bad", bad);
}

/** @param {unknown} error */
export function showFailure(error) {
  if (!(error instanceof ApiError)) throw error;
  notify("bad", error.message);
}

/** @param {import("../lib/dom.js").Description[]} buttons */
function menu(buttons) {
  /** @param {Element} inside */
  function close(inside) {
    const details = /** @type {HTMLDetailsElement} */ (inside.closest("details"));
    details.open = false;
    details.querySelector("summary")?.focus();
  }
  /** @param {{key: string, target: Element}} event */
  const onkeydown = ({ key, target }) => key === "Escape" && close(target);
  /** @param {{target: Element}} event */
  const onclick = ({ target }) => close(target);
  /** @param {{currentTarget: HTMLDetailsElement, relatedTarget: Node | null}} event */
  function onfocusout({ currentTarget: details, relatedTarget }) {
    if (relatedTarget && !details.contains(relatedTarget) && !details.matches(":active")) details.open = false;
  }
  return h(
    "details.menu",
    { key: "menu", onkeydown, onfocusout },
    h("summary.button", { role: "button" }, icon("more"), "More"),
    h("div.card", { onclick }, buttons),
  );
}

/**
 * The name of one item, or the number of several.
 * @param {{name: string}[]} items
 * @param {string} noun
 */
export function subject(items, noun) {
  return items.length === 1 ? items[0].name : count(items.length, noun);
}

/**
 * The first few texts, each on a line.
 * @param {string[]} texts
 */
export function lines(texts) {
  const rest = texts.length - MAX_LISTED;
  return (rest > 1 ? [...texts.slice(0, MAX_LISTED), `and ${rest} more`] : texts).join("\n");
}

/**
 * Names the items in a dialog whose title has only their number.
 * @param {{name: string}[]} items
 */
export function nameList(items) {
  return items.length > 1 && h("p.text.muted", {}, lines(items.map((item) => item.name)));
}

/**
 * Sends a request for each item, and reports the outcome. Throws an ApiError if every request failed.
 * @template {{name: string}} T
 * @param {T[]} items
 * @param {(item: T) => Promise<unknown>} send
 * @param {(done: T[]) => string} success
 */
export async function applyToEach(items, send, success) {
  /** @type {T[]} */
  const done = [];
  /** @type {Set<string>} */
  const failures = new Set();
  const waiting = items.values();
  async function work() {
    for (const item of waiting) {
      try {
        await send(item);
        done.push(item);
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        failures.add(items.length > 1 && error.status > 0 ? `${item.name}: ${error.message}` : error.message);
      }
    }
  }
  await Promise.all(Array.from({ length: PARALLEL_REQUESTS }, work));
  if (done.length === 0) throw new ApiError(lines([...failures]), 0);
  notify("good", success(done));
  if (failures.size > 0) notify("bad", lines([...failures]));
}
