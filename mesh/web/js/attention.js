/** Finds the problems of jobs and machines that somebody should look at. */

import { farm } from "./farm.js";
import { hasEnded, isHidden, shown, whyOutdated } from "./job_status.js";
import { count } from "./lib/format.js";

/** @typedef {{tone: "warn" | "bad", subject: string, path: string, text: string}} Problem */

/** How long a job that has ended stays on the list. */
const RECENT_MS = 3 * 24 * 3600 * 1000;
/** The verdicts of jobs whose problems no longer matter. */
const OBSOLETE = ["cancelled", "replaced", "resubmitted"];

/**
 * The worst come first.
 * @returns {Problem[]}
 */
export function attention() {
  const since = Date.now() - RECENT_MS;
  const jobs = farm.jobs.filter(
    (job) => !job.folded && !OBSOLETE.includes(job.verdict) && (!hasEnded(job) || job.ended_ms > since),
  );
  const problems = [...jobs.flatMap(jobProblems), ...farm.nodes.flatMap(machineProblems)];
  if (farm.alone) problems.unshift({ tone: "warn", subject: "Network", path: "/sites", text: farm.alone });
  return problems.sort((a, b) => Number(b.tone === "bad") - Number(a.tone === "bad"));
}

/** @param {Api.JobStatus} job */
function jobProblems(job) {
  const path = `/jobs/${job.job}`;
  const isPlanned = job.awaits_turn || job.state === "paused" || job.after.length > 0 || job.start_ms > Date.now();
  const stuck = (!isPlanned || Boolean(job.scouting?.finished)) && !isHidden(job) && shown(job).waiting;
  const lacking = job.machines?.fixes.some((fix) => ["install", "switch", "mix"].includes(fix.action));
  const looks = job.frames_flagged === 1 ? "looks" : "look";
  return listed(job.name, [
    ["bad", `${path}?show=failed`, job.frames_failed && `${count(job.frames_failed, "frame")} failed.`],
    ["warn", `${path}?show=flagged`, job.frames_flagged && `${count(job.frames_flagged, "frame")} ${looks} wrong.`],
    ["warn", path, stuck || (Boolean(lacking) && `${job.machines?.summary}.`)],
    ["warn", path, job.delivery_waiting],
    ["warn", path, !isHidden(job) && whyOutdated(job) && `It is outdated: ${job.verdict_reason}`],
  ]);
}

/** @param {Api.NodeStatus} node */
function machineProblems(node) {
  const path = `/machines/${node.node}`;
  const lost = node.offline
    ? "it has not come back. Check its power and its network, or remove it."
    : "it stopped answering. Other machines take over its work.";
  return listed(node.name, [
    ["bad", path, node.distrusted.join(" ")],
    ["warn", path, node.state === "dead" && lost],
    ["warn", path, node.key_trouble],
  ]);
}

/**
 * @param {string} subject
 * @param {[tone: Problem["tone"], path: string, text: string | 0 | false][]} checks
 * @returns {Problem[]}
 */
function listed(subject, checks) {
  return checks.flatMap(([tone, path, text]) => (text ? [{ tone, subject, path, text }] : []));
}
