/** Runs a check on the node, and shows its findings in a dialog. */

import { ApiError } from "../lib/api.js";
import { ask } from "../lib/dialog.js";
import { h, redraw } from "../lib/dom.js";
import { capitalised, count } from "../lib/format.js";
import { callout } from "../lib/widgets.js";

/** @typedef {{tone: "good" | "warn" | "bad", subject?: string, text: string, advice: string}} Finding */

const MAX_SHOWN = 200;

/**
 * @param {string} title
 * @param {Promise<Finding[]>} findings
 */
export async function showFindings(title, findings) {
  /** @type {import("../lib/dom.js").Child} */
  let content = h("p.muted", {}, "Checking. This can take a few seconds…");
  const closed = ask({
    title,
    draw: () => h("div.stack.findings", { role: "log", tabindex: 0, "aria-label": "Findings" }, content),
  });
  try {
    content = drawFindings(await findings);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    content = callout("bad", error.message);
  }
  redraw();
  await closed;
}

/** @param {Finding[]} findings */
function drawFindings(findings) {
  const [bad, warn, good] = ["bad", "warn", "good"].map((tone) => findings.filter((one) => one.tone === tone));
  const summary = `${count(bad.length, "problem")}, ${count(warn.length, "warning")}, ${count(good.length, "check")} passed.`;
  const cut = findings.length > MAX_SHOWN ? ` The first ${MAX_SHOWN} are shown.` : "";
  return [
    h("p", {}, summary, cut),
    [...bad, ...warn, ...good]
      .slice(0, MAX_SHOWN)
      .map(({ tone, subject, text, advice }) =>
        callout(tone, subject && h("strong", {}, `${subject}: `), capitalised(text), advice && `\n${advice}`),
      ),
  ];
}
