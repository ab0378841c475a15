/** Asks for the limits with which progressive stills continue. */

import { post } from "../lib/api.js";
import { ask } from "../lib/dialog.js";
import { h } from "../lib/dom.js";
import { applyToEach, nameList, subject } from "./bar.js";
import { textField, textOf } from "./fields.js";

/** @param {Api.JobStatus[]} jobs */
export function continueStills(jobs) {
  const amount = { type: "number", min: 0, step: "any" };
  /** @param {FormData} form */
  const limits = (form) => ({
    time_limit: 60 * Number(textOf(form, "minutes")),
    noise_limit: Number(textOf(form, "noise")),
  });
  return ask({
    title: `Continue ${subject(jobs, "job")}`,
    draw: () => [
      h("p", {}, "The picture keeps its samples. Without a limit, it is refined until it has all of them."),
      nameList(jobs),
      textField("minutes", "Time limit", "Optional, in minutes.", "", amount),
      textField("noise", "Noise limit", "Optional, such as 0.01.", "", { ...amount, max: 1 }),
    ],
    confirm: "Continue",
    submit: (form) =>
      applyToEach(
        jobs,
        (job) => post(`jobs/${job.job}/continue`, limits(form)),
        (done) => `Continuing ${subject(done, "job")}.`,
      ),
  });
}
