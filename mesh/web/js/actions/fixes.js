/** Carries out the fixes that a job's status proposes. */

import { post } from "../lib/api.js";
import { ask } from "../lib/dialog.js";
import { h } from "../lib/dom.js";
import { capitalised } from "../lib/format.js";
import { notify } from "../lib/notices.js";
import { href } from "../lib/router.js";
import { allMachines } from "../machine_status.js";
import { act, manages } from "./jobs.js";
import { canInstall, installBlender } from "./machines.js";

/**
 * Returns what the fix's button does, or undefined if the fix is only advice or the login lacks the right.
 * @param {Api.JobStatus} job
 * @param {Api.Fix} fix
 * @returns {(() => Promise<unknown>) | undefined}
 */
export function fixAction(job, fix) {
  if (!fix.allowed) return undefined;
  if (fix.action === "install") {
    const machines = allMachines().filter(
      (machine) => canInstall(machine) && (fix.nodes.length === 0 || fix.nodes.includes(machine.node)),
    );
    return machines.length > 0 ? () => installBlender(machines, fix.build) : undefined;
  }
  /** @type {Record<string, () => Promise<unknown>>} */
  const actions = {
    mix: () => startAgain(job, fix, { mix_builds: true }),
    switch: () => startAgain(job, fix, { build: fix.build }),
    include: () => act([job], "change", "Changed", { include: fix.nodes }),
    edit: () => act([job], "change", "Changed", fix.arguments.includes("--on") ? { on: [] } : { tags: [] }),
    retry: () => act([job], "retry", "Retrying"),
  };
  return manages(job) ? actions[fix.action] : undefined;
}

/**
 * @param {Api.JobStatus} job
 * @param {Api.Fix} fix
 * @param {object} changes
 */
function startAgain(job, fix, changes) {
  return ask({
    title: `Resubmit ${job.name}?`,
    draw: () => h("p", {}, `${fix.text}. A new job replaces this one, and renders every frame.`),
    confirm: "Resubmit",
    async submit() {
      /** @type {Api.Resubmission} */
      const { status, notes } = await post(`jobs/${job.job}/resubmit`, changes);
      for (const note of notes) notify("bad", capitalised(note));
      location.hash = href(`/jobs/${status.job}`);
    },
  });
}
