/** How a shot's state, progress and problems are shown wherever the shot appears. */

import { farm } from "./farm.js";
import { h } from "./lib/dom.js";
import { count, duration, number } from "./lib/format.js";
import { FrameSet } from "./lib/frame_set.js";
import { icon } from "./lib/icons.js";
import { callout, progress } from "./lib/widgets.js";
import { asSentence, drawProblem, isTrouble } from "./problems.js";
import { session } from "./session.js";

/** @typedef {Api.ShotStatus["state"] | "checking" | "submitting"} Shown The state that a row shows. */

/**
 * In the order in which they are counted.
 * @type {Record<Shown, [tone: import("./lib/widgets.js").Tone, label: string]>}
 */
export const SHOT_STATES = {
  "up-to-date": ["good", "Up to date"],
  stale: ["warn", "Stale"],
  failed: ["bad", "Failed"],
  submitting: ["busy", "Submitting"],
  rendering: ["busy", "Rendering"],
  waiting: ["idle", "Waiting"],
  paused: ["warn", "Paused"],
  unchecked: ["idle", "Unchecked"],
  checking: ["idle", "Checking"],
};

/**
 * @param {Api.FilmShot} shot
 * @returns {Shown}
 */
export function shownState({ status, is_checking, update }) {
  if (update?.stage === "submitting") return "submitting";
  return is_checking && status.state === "unchecked" ? "checking" : status.state;
}

/** @param {Api.FilmShot} shot */
export function shotBadge(shot) {
  const state = shownState(shot);
  const [tone, label] = SHOT_STATES[state];
  return h(`span.badge.shot-badge.${tone}`, { "data-state": state }, state === "up-to-date" && icon("check"), label);
}

/**
 * The reason is the same as in `mesh shots`. It is not capitalised, because it often starts with the name of a file.
 * @param {Api.FilmShot} shot
 */
export function reasonText(shot) {
  return shownState(shot) === "checking" ? "" : shot.status.reason;
}

/** @param {Api.ShotStatus} status */
export function framesText({ frames }) {
  const { length } = new FrameSet(frames);
  if (length === 0) return ""; // only a scan can tell
  if (length === 1) return `Frame ${frames}`;
  return frames.length > 24 ? count(length, "frame") : `Frames ${frames}`;
}

/**
 * The version that the shot's files are meant to be of.
 * @param {Api.ShotStatus} status
 */
export function currentVersion({ versions, version }) {
  return versions.findLast((one) => one.number === version);
}

/**
 * The time that machines have spent on the current version, or "" if the farm no longer has its jobs.
 * @param {Api.ShotStatus} status
 */
export function renderTimeText(status) {
  const seconds = currentVersion(status)?.render_seconds;
  return seconds ? duration(seconds) : "";
}

/** @param {Api.ShotStatus} status */
export function drawShotProgress(status) {
  const total = new FrameSet(status.frames).length;
  const current = currentVersion(status);
  // A lost frame counts as held until it is written again.
  // The last version may be a request, which is going to replace the frames of the current one.
  const awaited = [status.lacking, current?.coming, status.versions.at(-1)?.coming];
  const left = Math.max(...awaited.map((frames) => new FrameSet(frames ?? "").length));
  const hasStopped = ["paused", "waiting"].includes(status.state) && left < total;
  const isUnderWay = status.state === "rendering" || hasStopped;
  if (!isUnderWay || total === 0) return null;
  const done = Math.max(0, total - left);
  const time = status.seconds_left ? `, ${duration(Math.ceil(status.seconds_left))} left` : "";
  return h(
    "div.shot-progress",
    {},
    progress(`Progress of ${status.name}`, [SHOT_STATES[status.state][0], done / total]),
    h("span.muted", {}, `${number(done)} of ${count(total, "frame")}${time}`),
  );
}

/** @type {WeakMap<Api.JobStatus[], Map<string, Api.JobStatus>>} */
const indexes = new WeakMap();

/**
 * Those of the jobs that the feed has brought.
 * @param {Iterable<string>} ids
 */
export function jobsOf(ids) {
  const index = indexes.get(farm.jobs) ?? new Map(farm.jobs.map((job) => [job.job, job]));
  indexes.set(farm.jobs, index);
  return [...ids].flatMap((id) => index.get(id) ?? []);
}

const OUTDATED = ["job-outdated", "job-depends-on-outdated"];

/**
 * The trouble of the shot's current jobs and movies, and what has paused it.
 * Jobs that wait for each other report the same, which is listed once.
 * @param {Api.ShotStatus} status
 */
export function shotProblems(status) {
  const jobs = jobsOf(new Set([...status.jobs, ...(currentVersion(status)?.jobs ?? []), ...status.parts]));
  // The request that waits is the update which these problems ask for.
  const isUpdating = status.state !== "failed" && jobsOf(status.jobs).some((job) => job.request_state);
  const isMended = (/** @type {Api.Problem} */ problem) => isUpdating && OUTDATED.includes(problem.kind);
  // A stale shot gets no Resume, because its paused job may have an older save.
  const isShown = (/** @type {Api.Problem} */ problem) =>
    isTrouble(problem) || (status.state === "paused" && problem.fixes.some((fix) => fix.action === "resume"));
  const problems = jobs
    .filter((job) => !job.successor)
    .flatMap((job) => job.problems.filter((problem) => isShown(problem) && !isMended(problem)));
  return problems.filter(
    (problem, index) => problems.findIndex((other) => other.sentence === problem.sentence) === index,
  );
}

/**
 * Everything below a shot's state: its problems with their buttons, and why it was not compared or updated.
 * @param {Api.FilmShot} shot
 */
export function drawShotNotes(shot) {
  const { status, update } = shot;
  const isRefused = update?.stage === "refused";
  return [
    shotProblems(status).map((problem) =>
      drawProblem(problem, problem.subject.name === status.name ? problem.subject.id : undefined),
    ),
    isRefused && drawNote("bad", "Not updated", update.reason, update.command),
    update?.stage === "watcher" &&
      drawNote("idle", "Updating", "The watcher of its folder is reading the job file again."),
    !isRefused && status.details.map((text) => h("p.text.muted", {}, asSentence(text))),
  ];
}

/**
 * @param {import("./lib/widgets.js").Tone} tone
 * @param {string} title
 * @param {string} text
 * @param {string} command What the machine's user can run instead.
 */
export function drawNote(tone, title, text, command = "") {
  const place = `Run this on ${session.node_name}, in the folder of the job file:`;
  return h(
    "div",
    { key: title },
    callout(
      tone,
      h(
        "div.problem",
        {},
        h("p", {}, h("strong", {}, text ? `${title}: ` : title), text),
        command && [h("p.muted", {}, place), h("pre.command", {}, command)],
      ),
    ),
  );
}

/**
 * Says what to do about shots that need an update which the page cannot make.
 * @param {Api.FilmShot[]} shots
 */
export function drawObstacles(shots) {
  const blocked = shots.filter((shot) => shot.obstacle && ["stale", "unchecked"].includes(shownState(shot)));
  return [...new Set(blocked.map((shot) => shot.obstacle))].map((obstacle) => {
    const own = blocked.filter((shot) => shot.obstacle === obstacle);
    const verb = own.every((shot) => shownState(shot) === "unchecked") ? "checked or updated" : "updated";
    const title = `${own.length === 1 ? own[0].status.name : count(own.length, "shot")} cannot be ${verb} here`;
    const hasAdvice = own[0].command || own[0].is_watched;
    const advice = hasAdvice ? "" : " Update it in Blender's panel, or submit it again with --update.";
    return drawNote("idle", title, `${obstacle}.${advice}`, own[0].command);
  });
}
