/** A progressive still: the picture as it refines, its figures, and each machine's share of the samples. */

import { url } from "../../lib/api.js";
import { h } from "../../lib/dom.js";
import { duration, number } from "../../lib/format.js";
import { callout, card, empty, facts, progress } from "../../lib/widgets.js";
import { imageUrl, Picture } from "./picture.js";

const STOPPED = { "": "", user: "on request", time: "at the time limit", noise: "at the noise limit" };

export class StillView {
  #picture = new Picture();

  /**
   * @param {Api.JobStatus} job
   * @param {Api.ProgressiveStatus} still
   */
  draw(job, still) {
    const src = this.#picture.follow(wantedImage(job, still));
    const { error } = this.#picture;
    return h(
      "div.frame",
      { key: "still" },
      h(
        "div.stack",
        {},
        src && h("img.still", { src, alt: `The current picture of ${job.name}` }),
        !src && !error && empty("The picture appears with the first samples."),
        error && callout("warn", error),
      ),
      h("div.stack", {}, drawFigures(still), still.shares.length > 0 && drawShares(still)),
    );
  }
}

/**
 * The finished frame is denoised and composited, and the samples are not.
 * @param {Api.JobStatus} job
 * @param {Api.ProgressiveStatus} still
 */
function wantedImage(job, { stage, version }) {
  if (stage === "finished" && job.latest) return imageUrl(job, job.latest.frame, job.latest.version, { preview: true });
  return version && url(`jobs/${job.job}/still/image`, { version });
}

/** @param {Api.ProgressiveStatus} still */
function drawFigures(still) {
  return card(
    "Progress",
    facts({
      Samples: `${number(still.samples)} of ${number(still.total)}`,
      Noise: still.noise === null ? "not known yet" : Number(still.noise.toPrecision(2)),
      "Noise limit": still.noise_limit > 0 && still.noise_limit,
      Time: duration(still.seconds),
      "Time limit": still.time_limit > 0 && duration(still.time_limit),
      Stopped: STOPPED[still.stopped_by],
      Now: still.stage === "finishing" && "post-processing",
    }),
  );
}

/** @param {Api.ProgressiveStatus} still */
function drawShares({ shares, samples: all }) {
  return card(
    "Samples by machine",
    shares.map(({ node, name, samples }) =>
      h(
        "div.share",
        { key: node },
        h(
          "div.row",
          {},
          h("span.grow.clip", {}, name),
          h("span.muted", {}, `${number(samples)} (${Math.round((100 * samples) / all)}%)`),
        ),
        progress(`Share of ${name}`, ["busy", samples / all]),
      ),
    ),
  );
}
