/** How a job's state and progress are shown wherever the job appears. */

import { url } from "./lib/api.js";
import { capitalised, count, duration, number } from "./lib/format.js";
import { Throttle } from "./lib/throttle.js";
import { badge, progress } from "./lib/widgets.js";

/** @type {Record<Api.JobStatus["state"], import("./lib/widgets.js").Tone>} */
const TONES = { waiting: "idle", running: "busy", paused: "warn", done: "good", failed: "bad", cancelled: "idle" };

/** @type {Throttle<string>} */
const posters = new Throttle(10_000);

/** @param {Api.JobStatus} job */
export function hasEnded(job) {
  return job.state === "done" || job.state === "failed" || job.state === "cancelled";
}

/**
 * Whether lists leave the job out, as they do with the add-on's finished single frames.
 * @param {Api.JobStatus} job
 */
export function isHidden(job) {
  return job.unlisted && (job.state === "done" || job.state === "cancelled");
}

/** @param {Api.JobStatus} job */
export function stateBadge(job) {
  return badge(TONES[job.state], capitalised(job.state));
}

/** @param {Api.JobStatus} job */
export function jobProgress(job) {
  const failed = job.frames_failed / Math.max(1, job.frames_total);
  const tone = job.state === "failed" ? "good" : TONES[job.state];
  return progress(`Progress of ${job.name}`, [tone, Math.min(job.fraction, 1 - failed)], ["bad", failed]);
}

/** @param {Api.JobStatus} job */
export function framesText(job) {
  const failed = job.frames_failed ? `, ${number(job.frames_failed)} failed` : "";
  return `${number(job.frames_done)} of ${count(job.frames_total, "frame")}${failed}`;
}

/** @param {Api.JobStatus} job */
export function timeText(job) {
  if (hasEnded(job)) return job.elapsed_seconds ? `took ${duration(job.elapsed_seconds)}` : "";
  return job.eta_seconds === null ? "" : `${duration(Math.ceil(job.eta_seconds))} left`;
}

/**
 * @param {Api.JobStatus} job
 * @param {number} frame
 * @param {string} version It changes when the frame is rendered again, so browsers may keep the picture.
 */
export function thumbnailUrl(job, frame, version) {
  return url(`jobs/${job.job}/frames/${frame}/thumbnail`, { version });
}

/**
 * The thumbnail of the frame that was finished last, or undefined. It changes at most every 10 seconds.
 * @param {Api.JobStatus} job
 */
export function latestThumbnailUrl(job) {
  if (!job.latest) return undefined;
  const src = thumbnailUrl(job, job.latest.frame, job.latest.version);
  return hasEnded(job) ? src : posters.show(job.job, src, src);
}
