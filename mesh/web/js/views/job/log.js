/** The card with the logs of a frame's attempts. It shows the end of each, and fetches a whole log on request. */

import { get } from "../../lib/api.js";
import { h, redraw } from "../../lib/dom.js";
import { duration } from "../../lib/format.js";
import { callout, card } from "../../lib/widgets.js";

export class LogCard {
  /**
   * The answers for the frame at `#path`, by `log_id`. A request that is under way has neither text nor a note.
   * @type {Map<string, {text?: string, note?: string}>}
   */
  #whole = new Map();
  #path = "";
  #signal;

  /** @param {AbortSignal} signal */
  constructor(signal) {
    this.#signal = signal;
  }

  /**
   * @param {string} path The frame's path in the API.
   * @param {Api.FrameLog | undefined} log
   * @param {string} error
   */
  draw(path, log, error) {
    if (path !== this.#path) this.#whole = new Map();
    this.#path = path;
    const nothing = log?.attempts.length === 0 && h("p.muted", {}, "No machine has started this frame.");
    const attempts = log?.attempts.map((attempt) => this.#drawAttempt(attempt));
    return card("Log", error && callout("bad", error), nothing, attempts);
  }

  /** @param {Api.LoggedAttempt} attempt */
  #drawAttempt({ node, running, seconds, failure, text, log_id }) {
    const whole = this.#whole.get(log_id);
    const shown = whole?.text ?? text;
    const isLoading = whole !== undefined && whole.text === undefined && !whole.note;
    const button = { onclick: () => isLoading || this.#fetch(log_id), "aria-busy": String(isLoading) };
    return h(
      "div.attempt",
      {},
      h("div.row", {}, h("h3.grow.clip", {}, node), h("span.muted", {}, running ? "running" : duration(seconds))),
      failure && callout("bad", failure),
      shown
        ? h("pre.log", { tabindex: 0, role: "group", "aria-label": `Log of ${node}`, drawn: followEnd }, shown)
        : h("p.muted", {}, "There is no output from the renderer."),
      whole?.note && callout("warn", whole.note),
      log_id &&
        whole?.text === undefined &&
        h("div.row", {}, h("button", button, isLoading ? "Loading…" : "Show whole log")),
    );
  }

  /** @param {string} id */
  async #fetch(id) {
    const answers = this.#whole;
    answers.set(id, {});
    redraw();
    try {
      /** @type {Api.WholeLog} */
      const { text, note } = await get(`${this.#path}/log/whole`, { log_id: id }, this.#signal);
      answers.set(id, note ? { note } : { text });
    } catch (error) {
      answers.set(id, { note: error instanceof Error ? error.message : String(error) });
    }
    redraw();
  }
}

/**
 * Keeps the end of a growing log in view, unless the user has scrolled up.
 * @param {HTMLElement} log
 */
function followEnd(log) {
  const end = Number(log.dataset.end ?? 0);
  if (log.scrollTop >= end - 2) log.scrollTop = log.scrollHeight;
  log.dataset.end = String(log.scrollHeight - log.clientHeight);
}
