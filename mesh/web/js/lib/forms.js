/** Pieces of the views that are forms. Their styles are in css/forms.css. */

import { ApiError } from "./api.js";
import { h, redraw } from "./dom.js";
import { notify } from "./notices.js";
import { callout } from "./widgets.js";

/** @import { Child } from "./dom.js" */

/** Runs a form's request, one at a time, and keeps its error for the form to show. */
export class FormRequest {
  busy = false;
  /** @type {ApiError | null} */
  error = null;

  /** @param {() => Promise<unknown>} request */
  async run(request) {
    if (this.busy) return;
    Object.assign(this, { busy: true, error: null });
    try {
      await request();
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      this.error = error;
    } finally {
      this.busy = false;
      redraw();
    }
  }

  /**
   * The `onsubmit` handler of a form.
   * @param {(form: FormData) => Promise<unknown>} request
   */
  handler(request) {
    return (/** @type {SubmitEvent & {currentTarget: HTMLFormElement}} */ event) => {
      event.preventDefault();
      const form = new FormData(event.currentTarget);
      return this.run(() => request(form));
    };
  }

  drawError() {
    return this.error && h("div", { key: "error", role: "alert" }, callout("bad", this.error.message));
  }
}

/**
 * A view that is one narrow column.
 * @param {string} title
 * @param {...Child} content
 */
export function formPage(title, ...content) {
  return h("div.form-page", {}, h("h1", {}, title), content);
}

/**
 * Text to type or to pass on, with a button that copies it.
 * @param {string} what Its name, such as "link".
 * @param {string} text
 */
export function copyable(what, text) {
  async function onclick() {
    try {
      await navigator.clipboard.writeText(text);
      notify("good", `Copied the ${what}.`);
    } catch {
      notify("bad", `The browser does not allow copying here. Select the ${what} and copy it yourself.`);
    }
  }
  const button = h("button", { type: "button", "aria-label": `Copy the ${what}`, onclick }, "Copy");
  return h("div.copyable", {}, h("pre.command", {}, text), button);
}

/**
 * A list of things that can each be ended with a button.
 * @param {string} verb
 * @param {{key: string, name: string, about: string, end: () => unknown}[]} items
 */
export function endableList(verb, items) {
  return h(
    "ul.plain.endable",
    {},
    items.map(({ key, name, about, end }) =>
      h(
        "li",
        { key },
        h("div.grow", {}, h("p.text.name", {}, name), h("p.muted.text", {}, about)),
        h("button.danger", { "aria-label": `${verb} ${name}`, onclick: end }, verb),
      ),
    ),
  );
}

/** @type {[hours: string, text: string][]} */
export const DURATIONS = [
  ["24", "1 day"],
  ["1", "1 hour"],
  ["168", "1 week"],
  ["720", "30 days"],
];
