/** The card beside the viewer with a frame's state and its actions. */

import { rerender } from "../../actions/jobs.js";
import { url } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { capitalised, duration, percent } from "../../lib/format.js";
import { icon } from "../../lib/icons.js";
import { badge, callout, facts } from "../../lib/widgets.js";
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
