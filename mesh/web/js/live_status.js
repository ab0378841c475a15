/** How live sessions are described, in the overview and in their own view. */

import { h } from "./lib/dom.js";
import { count } from "./lib/format.js";
import { href } from "./lib/router.js";
import { badge, card } from "./lib/widgets.js";

/** @type {Record<Api.LiveStatus["state"], [import("./lib/widgets.js").Tone, string]>} */
const BADGES = {
  waiting: ["warn", "Waiting"],
  loading: ["busy", "Loading"],
  rendering: ["busy", "Rendering"],
  denoising: ["busy", "Denoising"],
  done: ["good", "Done"],
  resting: ["idle", "Resting"],
  failed: ["bad", "Failed"],
};

/** @param {Api.LiveStatus} session */
export function liveBadge(session) {
  return badge(...BADGES[session.state]);
}

/**
 * Only the page of the node that opened a session can show its picture.
 * @param {Api.LiveStatus[]} sessions
 */
export function drawLiveSessions(sessions) {
  const rows = sessions.map((one) =>
    h(
      "li.row",
      { key: one.session },
      h("h3.clip", {}, one.is_here ? h("a", { href: href(`/live/${one.session}`) }, one.name) : one.name),
      h("span.grow.clip.muted", {}, `on ${one.node}, ${count(one.machines.length, "machine")}`),
      liveBadge(one),
    ),
  );
  return rows.length > 0 && card("Live sessions", h("ul.plain.stack", {}, rows));
}
