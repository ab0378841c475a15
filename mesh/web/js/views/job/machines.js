/** Why some machines cannot render a job, with the buttons that change that. */

import { drawFix } from "../../actions/fixes.js";
import { h } from "../../lib/dom.js";
import { capitalised } from "../../lib/format.js";
import { callout } from "../../lib/widgets.js";
import { allMachines, drawInstall, lastInstall } from "../../machine_status.js";

const MAX_INSTALLS = 5;

/** @param {Api.JobStatus} job */
export function lacksMachines({ machines }) {
  return Boolean(machines?.unable.length || machines?.unreachable);
}

/**
 * @param {Api.JobStatus} job
 * @param {Api.Problem[]} shown The problems above this section. It leaves out what they contain.
 */
export function drawMachines(job, shown = []) {
  if (!job.machines || !lacksMachines(job)) return null;
  const { summary, unable } = job.machines;
  const offered = new Set(shown.flatMap((problem) => problem.fixes.map((fix) => fix.command || fix.text)));
  const fixes = job.machines.fixes.filter((fix) => !offered.has(fix.command || fix.text));
  const hasReasons = shown.some((problem) => typeof problem.facts.reasons === "string");
  const lacking = new Set(unable.flatMap((group) => (["engine", "build"].includes(group.reason) ? group.nodes : [])));
  const installs = allMachines().flatMap((machine) => {
    const install = lacking.has(machine.node) && lastInstall(machine);
    return install && install.state !== "done" ? [drawInstall(install, `${machine.name}: ${install.message}`)] : [];
  });
  if (hasReasons && fixes.length + installs.length === 0) return null;
  const reasons = unable.map((group) => h("li", { title: group.names.join(", ") }, `${group.text}.`));
  const content = h(
    "section.job-machines",
    { "aria-label": "Machines for this job" },
    !hasReasons && [h("strong", {}, capitalised(summary)), h("ul.plain", {}, reasons)],
    fixes.map((fix) => drawFix(fix, { kind: "job", id: job.job, name: job.name })),
    installs.slice(0, MAX_INSTALLS),
  );
  return callout("idle", content);
}
