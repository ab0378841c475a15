/** Chooses the image to show for a frame, so that the screen never goes blank while a better one loads. */

import { thumbnailUrl } from "../../job_status.js";
import { url } from "../../lib/api.js";
import { redraw } from "../../lib/dom.js";
import { mayRetry } from "../../lib/images.js";

/**
 * @typedef {object} Look
 * @property {boolean} [preview] Ask for a picture of screen size, which is quick to get from another site.
 * @property {number} [exposure] In stops.
 * @property {string} [layer]
 */

/**
 * @param {Api.JobStatus} job
 * @param {number} frame
 * @param {string} version
 * @param {Look} look
 */
export function imageUrl(job, frame, version, { preview, exposure, layer }) {
  const query = {
    version,
    size: preview ? "preview" : "full",
    exposure: exposure || undefined,
    layer: layer || undefined,
  };
  return url(`jobs/${job.job}/frames/${frame}/image`, query);
}

/** Loads one image at a time, so that dragging a slider does not queue up work on the node. */
export class Picture {
  /** Why the wanted image could not be loaded, or "". */
  error = "";
  loading = false;
  #requested = "";
  #loaded = { frame: "", src: "" };

  /**
   * Returns the URL to show now, and starts loading the wanted image.
   * @param {Api.JobStatus} job
   * @param {number} frame
   * @param {string} version
   * @param {Look} look
   */
  show(job, frame, version, look) {
    const thumbnail = thumbnailUrl(job, frame, version);
    const wanted = imageUrl(job, frame, version, look);
    if (this.#isDue(wanted)) this.#load(thumbnail, wanted);
    return this.#loaded.frame === thumbnail ? this.#loaded.src : thumbnail;
  }

  /**
   * Like `show`, for a picture that keeps changing. Returns the image that was loaded last, or "".
   * @param {string} wanted The URL of the newest image, or "".
   */
  follow(wanted) {
    if (wanted && this.#isDue(wanted)) this.#load("", wanted);
    return this.#loaded.src;
  }

  /** @param {string} src */
  #isDue(src) {
    return !this.loading && (src !== this.#requested || (this.error !== "" && mayRetry(this)));
  }

  /**
   * @param {string} frame Identifies the frame and its version.
   * @param {string} src
   */
  async #load(frame, src) {
    if (src !== this.#requested) this.error = "";
    this.#requested = src;
    this.loading = true;
    const image = new Image();
    image.src = src;
    try {
      await image.decode();
      this.#loaded = { frame, src };
      this.error = "";
    } catch {
      this.error = await reason(src);
    }
    this.loading = false;
    redraw();
  }
}

/**
 * An image element does not expose the node's error message, so it is requested again.
 * @param {string} src
 * @returns {Promise<string>}
 */
async function reason(src) {
  const answer = await fetch(src)
    .then((response) => response.json())
    .catch(() => null);
  return answer?.error ?? "The picture could not be loaded.";
}
