/** The cards beside the viewer: a frame's state with its actions, and its log. */

import { rerender } from "../../actions/jobs.js";
import { url } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { capitalised, duration, percent } from "../../lib/format.js";
import { icon } from "../../lib/icons.js";
import { badge, callout, card, facts } from "../../lib/widgets.js";
import { may } from "../../session.js";
import { drawBucketLegend } from "./buckets.js";
import { FLAGS } from "./sheet.js";

/**
 * @param {Api.JobStatus} job
 * @param {number} frame
 * @param {import("./sheet.js").Sheet} sheet
 * @param {Api.BucketArea[]} buckets Those that the viewer shows.
 */
export function drawFrameFacts(job, frame, sheet, buckets) {
  const tile = sheet.tiles.get(frame);
  const running = sheet.rendering.get(frame);
  const done = tile?.state === "done" ? tile : undefined;
  const phases = sheet.phases.map((name, index) => [
    capitalised(name),
    done?.phases[index] && duration(done.phases[index]),
  ]);
  const download = { href: url(`jobs/${job.job}/frames/${frame}/download`), download: true };
  return h(
    "section.card.stack",
    {},
    h("div.row", {}, h("h2.grow", {}, `Frame ${frame}`), (tile || sheet.loaded) && drawState(tile, running)),
    done?.flags.map((flag) => callout("warn", FLAGS[flag].text)),
    facts({
      Machine: buckets.length === 0 && (done ?? running)?.nodes.join(", "),
      Build: done?.builds.join(" or "),
      Time: done && duration(done.seconds),
      ...Object.fromEntries(phases.filter(([, text]) => text)),
    }),
    buckets.length > 0 && drawBucketLegend(buckets),
    tile &&
      h(
        "div.row",
        {},
        done && h("a.button", download, icon("download"), "Download"),
        may("artist") && h("button", { onclick: () => rerender(job, String(frame)) }, icon("again"), "Render again"),
      ),
  );
}

/**
 * @param {Api.FrameTile | undefined} tile
 * @param {Api.RenderingFrame | undefined} running
 */
function drawState(tile, running) {
  if (tile?.state === "done") return badge("good", "Done");
  if (running) return badge("busy", `Rendering, ${percent(running.fraction)}`);
  return tile ? badge("bad", "Failed") : badge("idle", "Waiting");
}

/**
 * @param {Api.FrameLog | undefined} log
 * @param {string} error
 */
export function drawLog(log, error) {
  const nothing = log?.attempts.length === 0 && h("p.muted", {}, "No machine has started this frame.");
  return card("Log", error && callout("bad", error), nothing, log?.attempts.map(drawAttempt));
}

/** @param {Api.LoggedAttempt} attempt */
function drawAttempt({ node, running, seconds, failure, text }) {
  return h(
    "div.attempt",
    {},
    h("div.row", {}, h("h3.grow.clip", {}, node), h("span.muted", {}, running ? "running" : duration(seconds))),
    failure && callout("bad", failure),
    text
      ? h("pre.log", { tabindex: 0, role: "group", "aria-label": `Log of ${node}`, drawn: followEnd }, text)
      : h("p.muted", {}, "There is no output from the renderer."),
  );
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
