/** Reports what has happened to a job's files and its scene outside the farm. This does not change the job's verdict. */

import { get } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { Resource } from "../../lib/resource.js";
import { callout } from "../../lib/widgets.js";
import { session } from "../../session.js";

/** A check may wake a drive and read files, so it is rarely repeated. */
const REPEAT_MS = 10 * 60_000;

/**
 * Returns the function that draws the report.
 * @param {string} id
 * @param {AbortSignal} signal
 */
export function diskReport(id, signal) {
  /** @type {Resource<Api.FilesOnDisk>} */
  const disk = new Resource(() => get(`jobs/${id}/delivery/on-disk`, {}, signal), signal, 2000);
  let asked = Date.now();
  return (/** @type {Api.JobStatus} */ job) => {
    if (job.submitter_node !== session.node || !job.destination) return null;
    if (job.verdict === "replaced" || job.verdict === "resubmitted") return null;
    if (Date.now() - asked > REPEAT_MS) asked = Date.now();
    const found = disk.read(`${job.verdict} ${asked}`);
    if (!found) return null;
    /** @param {string} frames */
    const named = (frames) => {
      if (job.movie || job.kind === "package") return frames && `the ${job.kind}`;
      return frames && `${/^-?\d+$/.test(frames) ? "frame" : "frames"} ${frames}`;
    };
    const lines = [
      ["Missing on disk", named(found.missing)],
      ["Edited on disk", named(found.edited)],
      ["Existing files kept", named(found.kept)],
      ["Scene changed since", found.scene_changes.join(", ")],
    ].flatMap(([name, text]) => (text ? [h("div", {}, h("strong", {}, `${name}: `), text)] : []));
    const again = h("button", { onclick: () => (asked = Date.now()) }, "Check again");
    return lines.length > 0 && callout("idle", h("div.row", {}, h("div.grow", {}, lines), again));
  };
}
