/** Asks the farm to encode a job's frames as a movie that the page can play. */

import { hasEnded } from "../job_status.js";
import { ApiError, post } from "../lib/api.js";
import { ask } from "../lib/dialog.js";
import { h } from "../lib/dom.js";
import { may } from "../session.js";
import { applyToEach, nameList, subject } from "./bar.js";
import { checkField, choiceField, nameFields, textField, textOf } from "./fields.js";

/** @param {Api.JobStatus} job */
export function canMakeMovie(job) {
  return may("artist") && job.engine !== "movie" && (hasEnded(job) ? job.frames_done : job.frames_total) > 1;
}

/** @param {Api.JobStatus[]} jobs */
export function makeMovie(jobs) {
  return ask({
    title: `Make a review movie of ${subject(jobs, "job")}`,
    draw: () => [
      h("p", {}, "The farm encodes the frames as they finish. The movie has no sound."),
      nameList(jobs),
      choiceField("preset", "Format", [
        ["review", "H.264 (.mp4)"],
        ["webm", "WebM"],
      ]),
      textField("frames", "Frames", "A range without gaps, such as 1-50. Leave it empty for all frames."),
      textField("fps", "Frame rate", "Such as 24 or 23.976. Leave it empty for the scene's rate."),
      checkField("burn_in", "Burn in the frame numbers"),
    ],
    confirm: "Make the movie",
    submit: (form) =>
      applyToEach(
        jobs,
        (job) => requestMovie(job, form),
        (done) => `Encoding ${subject(done, "job")}. The Movie tab appears when the movie is ready.`,
      ),
  });
}

/**
 * @param {Api.JobStatus} job
 * @param {FormData} form
 */
async function requestMovie(job, form) {
  const [preset, frames, fps] = ["preset", "frames", "fps"].map((name) => textOf(form, name));
  try {
    await post(`jobs/${job.job}/movie`, { preset, frames, fps, burn_in: form.has("burn_in") });
  } catch (error) {
    if (error instanceof ApiError) {
      const message = error.message.replace(/encode a \.mov file with\s+--preset prores4444/, "choose WebM");
      error.message = nameFields(message, { frames: "Frames", fps: "Frame rate" });
    }
    throw error;
  }
}
