/** What users can do to shots and films. */

import { post, request, url } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { icon } from "../lib/icons.js";
import { href } from "../lib/router.js";
import { may } from "../session.js";
import { currentVersion, shownState } from "../shot_status.js";
import { showFailure } from "./bar.js";

/**
 * Whether an update has something to do, and the page can start it.
 * @param {Api.FilmShot} shot
 */
export function canUpdate(shot) {
  const isAsked = shot.update?.stage === "watcher";
  return may("artist") && !shot.obstacle && !isAsked && (hasDueWork(shot) || shownState(shot) === "failed");
}

/**
 * A viewer cannot start a preview, but may look at one.
 * @param {Api.FilmShot} shot
 */
export function canPreview(shot) {
  return !shot.obstacle && hasDueWork(shot);
}

/**
 * A shot is also stale if all that is left are files which an update may not replace.
 * @param {Api.FilmShot} shot
 */
function hasDueWork(shot) {
  return shownState(shot) === "stale" && shot.status.due !== null;
}

/**
 * Only the IDs are sent. The node has the options and the paths. Throws an ApiError.
 * @param {Api.FilmShot[]} shots
 */
export async function updateShots(shots) {
  for (const film of new Set(shots.map((shot) => shot.status.film_id))) {
    const own = shots.filter((shot) => shot.status.film_id === film);
    await post(`films/${film}/update`, { shots: own.map((shot) => shot.status.shot) });
  }
}

/** @param {Api.ShotStatus} status */
export function hasFrames(status) {
  return status.versions.some((version) => version.held);
}

/**
 * A browser cancels a refused download without a word, so this first asks whether the node has anything to send.
 * @param {Event & {currentTarget: HTMLAnchorElement}} event
 */
export async function download(event) {
  const { href } = event.currentTarget;
  event.preventDefault();
  try {
    await (await request(href)).body?.cancel();
  } catch (error) {
    showFailure(error);
    return;
  }
  Object.assign(document.createElement("a"), { href, download: "" }).click();
}

/**
 * The links that play, compare and download a shot. One that does not apply has no `href`.
 * @param {Api.ShotStatus} status
 * @returns {{name: import("../lib/icons.js").IconName, label: string, href?: string, download?: boolean, onclick?: typeof download}[]}
 */
export function shotLinks(status) {
  const { shot, film_id: film } = status;
  const canCompare = status.versions.filter((version) => version.number !== null || version.held).length > 1;
  const zip = currentVersion(status)?.held ? url(`shots/${shot}/frames.zip`) : undefined;
  return [
    { name: "play", label: "Play", href: hasFrames(status) ? href("/play", { film, shot }) : undefined },
    { name: "compare", label: "Compare", href: canCompare ? href(`/shots/${shot}/compare`) : undefined },
    { name: "download", label: "Download", href: zip, download: true, onclick: download },
  ];
}

/**
 * @param {string} label
 * @param {() => Promise<unknown>} onclick
 * @param {import("../lib/dom.js").Attributes} attributes
 */
export function updateButton(label, onclick, attributes = {}) {
  return h("button", { key: "update", type: "button", onclick, ...attributes }, icon("again"), label);
}
