/** One modal dialog at a time. The browser's `dialog` element keeps the focus inside it and closes it on Escape. */

import { h, redraw } from "./dom.js";

/** @import { Child } from "./dom.js" */

/**
 * @typedef {object} Question
 * @property {string} title
 * @property {() => Child} draw Text, and form controls that have a `name`.
 * @property {string} [confirm] The label of the button that accepts. Without it, the dialog can only be closed.
 */

/** @type {{question: Question, answer: (form: FormData | null) => void} | undefined} */
let shown;

/**
 * Resolves to the values of the dialog's controls, or to null if it was cancelled.
 * @param {Question} question
 * @returns {Promise<FormData | null>}
 */
export function ask(question) {
  shown?.answer(null);
  redraw();
  return new Promise((answer) => {
    shown = { question, answer };
  });
}

export function drawDialog() {
  if (!shown) return null;
  const { question, answer } = shown;
  /** @param {{currentTarget: HTMLDialogElement}} event */
  function onclose({ currentTarget: dialog }) {
    shown = undefined;
    answer(dialog.returnValue ? new FormData(dialog.querySelector("form") ?? undefined) : null);
  }
  /** @param {HTMLDialogElement} dialog */
  function drawn(dialog) {
    if (dialog.dataset.opened) return;
    dialog.dataset.opened = "yes";
    dialog.showModal();
  }
  /** @param {{currentTarget: Element}} event */
  const cancel = (event) => event.currentTarget.closest("dialog")?.close("");
  return h(
    "dialog",
    { key: question.title, "aria-labelledby": "dialog-title", drawn, onclose },
    h(
      "form.stack",
      { method: "dialog" },
      h("h2.text", { id: "dialog-title" }, question.title),
      question.draw(),
      h(
        "div.row",
        {},
        h("span.grow"),
        h("button", { type: "button", onclick: cancel }, question.confirm ? "Back" : "Close"),
        question.confirm && h("button.primary", { value: "yes" }, question.confirm),
      ),
    ),
  );
}
