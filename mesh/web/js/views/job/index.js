/** One job: its state and actions, and below them the tab that the URL names. */

import { jobActions } from "../../actions/jobs.js";
import { farm } from "../../farm.js";
import { framesText, jobProgress, stateBadge, timeText } from "../../job_status.js";
import { url } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { moment } from "../../lib/format.js";
import { icon } from "../../lib/icons.js";
import { href, place } from "../../lib/router.js";
import { callout, tabs } from "../../lib/widgets.js";
import { drawDetails } from "./details.js";
import { FrameView } from "./frame.js";
import { Grid } from "./grid.js";
import { Sheet } from "./sheet.js";
import { StillView } from "./still.js";
import { drawTimes } from "./times.js";

/**
 * @param {AbortSignal} signal
 * @param {string} id The job's id, or the start of it.
 * @returns {import("../../lib/router.js").View}
 */
export function open(signal, id) {
  const find = () => farm.jobs.find((job) => job.job.startsWith(id));
  const sheet = new Sheet(id, signal);
  const grid = new Grid(sheet, signal);
  const frameView = new FrameView(sheet, signal);
  const stillView = new StillView();

  /** @param {Api.JobStatus} job */
  function drawTab(job) {
    const [tab = "", frame] = place.path.split("/").slice(3);
    if (tab === "frames") return frameView.draw(job, Number(frame));
    frameView.leave();
    if (tab === "movie") return drawMovie(job);
    if (tab === "times") return drawTimes(job, sheet);
    if (tab === "details") return drawDetails(job);
    return job.progressive ? stillView.draw(job, job.progressive) : grid.draw(job);
  }

  return {
    title: () => find()?.name ?? "Unknown job",
    draw() {
      const job = find();
      if (!job) return farm.complete ? drawUnknown() : h("h1", {}, "Loading the job…");
      sheet.follow(job);
      return [
        drawHeader(job),
        drawMessages(job),
        sheet.error && callout("bad", sheet.error),
        drawTabs(job, sheet, frameView.frame),
        drawTab(job),
      ];
    },
  };
}

function drawUnknown() {
  return [
    h("h1", {}, "This job is not on the farm"),
    h("p", {}, "It was deleted or has expired. ", h("a", { href: href("/jobs") }, "Show all jobs")),
  ];
}

/** @param {Api.JobStatus} job */
function drawHeader(job) {
  const zip = { href: url(`jobs/${job.job}/frames.zip`), download: true };
  return h(
    "div.stack.job-header",
    {},
    h(
      "div.row",
      {},
      h("div.row.title", {}, h("h1", {}, job.name), stateBadge(job)),
      h("div.row", {}, jobActions([job]), job.frames_done > 0 && h("a.button", zip, icon("download"), "Download all")),
    ),
    jobProgress(job),
    h(
      "div.row.summary",
      {},
      h("span", {}, [framesText(job), timeText(job)].filter(Boolean).join(", ")),
      h("span.muted.text", {}, `${job.submitter} · ${moment(job.submitted_ms)}`),
    ),
  );
}

/** @param {Api.JobStatus} job */
function drawMessages(job) {
  /** @type {[import("../../lib/widgets.js").Tone, string, string][]} */
  const messages = [
    ["warn", "Waiting", job.waiting],
    ["busy", "Preparing", job.preparing],
    ["warn", "Not saved yet", job.delivery_waiting],
    ["bad", "Last failure", job.frames_failed ? (job.failures.at(-1) ?? "") : ""],
    ["warn", "Warning", job.warnings.join("\n")],
  ];
  return messages.map(([tone, name, text]) => text && callout(tone, h("strong", {}, `${name}: `), text));
}

/**
 * @param {Api.JobStatus} job
 * @param {Sheet} sheet
 * @param {number | undefined} viewed The frame that the viewer showed last.
 */
function drawTabs(job, sheet, viewed) {
  const current = place.path.split("/")[3] ?? "";
  const frame = viewed ?? job.latest?.frame ?? sheet.frames.at(0);
  const links = [
    [job.progressive ? "Picture" : "Frames", ""],
    ["Viewer", `frames/${frame}`],
    ...(sheet.movie ? [["Movie", "movie"]] : []),
    ["Times", "times"],
    ["Details", "details"],
  ];
  return tabs(
    "Views of the job",
    links.map(([text, rest]) => [text, href(`/jobs/${job.job}${rest && `/${rest}`}`), rest.split("/")[0] === current]),
  );
}

/** @param {Api.JobStatus} job */
function drawMovie(job) {
  const src = url(`jobs/${job.job}/movie`);
  return h(
    "div.stack",
    { key: "movie" },
    h("video.movie", { src, controls: true, loop: true, playsinline: true, "aria-label": `Movie of ${job.name}` }),
    h("div.row", {}, h("a.button", { href: src, download: true }, icon("download"), "Download the movie")),
  );
}
