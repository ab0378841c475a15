/** A job's settings, and its recent failures and events. */

import { farm } from "../../farm.js";
import { h } from "../../lib/dom.js";
import { bytes, count, duration, moment } from "../../lib/format.js";
import { callout, card, facts } from "../../lib/widgets.js";

/**
 * @param {Api.JobStatus} job
 * @param {string} singleCopy The frames that only one machine has.
 */
export function drawDetails(job, singleCopy) {
  const events = farm.events.filter((event) => event.job && job.job.startsWith(event.job)).reverse();
  const builds = job.builds.map((one) => `${one.build}: ${one.count > 1 ? "frames" : "frame"} ${one.frames}`);
  const problems = [
    ...job.failures,
    ...job.verdicts,
    ...job.left_out,
    ...job.missing.map((file) => `Missing: ${file}`),
  ];
  return h(
    "div.details",
    { key: "details" },
    card(
      "Job",
      facts({
        ID: h("code", {}, job.short),
        Renderer: job.build.startsWith(job.engine) ? job.build : `${job.engine} ${job.build}`,
        "Mixed builds": job.mix_builds && h("span.text", {}, builds.join("\n") || "allowed"),
        File: job.subject.length > 0 && job.file,
        Scene: job.scene,
        Camera: job.camera,
        "View layers": job.view_layers.join(", "),
        Frames: (job.movie ?? job).frames,
        Size: job.width > 0 && `${job.width} × ${job.height}`,
        Samples: job.samples > 0 && job.samples,
        Files: job.files.join(", "),
        "Submitted by": job.submitter,
        Submitted: moment(job.submitted_ms),
        Ended: job.ended_ms > 0 && moment(job.ended_ms),
        "Saved to": job.destination,
        Saved: job.delivery !== "none" && count(job.frames_delivered, job.movie ? "movie" : "frame"),
      }),
    ),
    card(
      "Scheduling",
      facts({
        Priority: job.priority,
        Order: job.order,
        Category: job.category,
        "Only frames": job.limit,
        "Scout frames": job.scouting?.frames.join(", "),
        "Frame timeout": job.frame_timeout > 0 && duration(job.frame_timeout),
        "Machine limit": job.max_nodes > 0 && job.max_nodes,
        "Start time": job.start_ms > 0 && moment(job.start_ms),
        "Only on": job.on.join(", "),
        "Only with tags": job.tags.join(", "),
        "Only at site": job.site,
        Memory: job.memory_bytes > 0 && `at least ${bytes(job.memory_bytes)}`,
        After: job.after.join(", "),
        Excluded: job.excluded.join(", "),
        "Failed too often on": job.blocked.join(", "),
        "Safe to switch off the submitter": job.durable ? "yes" : "not yet",
        "Frames with only one copy": singleCopy,
        "Managed from": job.steered_on,
      }),
    ),
    problems.length > 0 &&
      card(
        "Problems",
        problems.map((text) => callout("bad", text)),
      ),
    events.length > 0 &&
      card(
        "Recent events",
        h(
          "ul.plain.events",
          {},
          events.map((event) =>
            h("li", {}, h("span.muted", {}, moment(event.unix_ms)), h("span.text", {}, event.text)),
          ),
        ),
      ),
  );
}
