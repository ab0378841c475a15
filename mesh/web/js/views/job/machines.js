/** Why some machines cannot render a job, with the buttons that change that. */

import { showFailure } from "../../actions/bar.js";
import { fixAction } from "../../actions/fixes.js";
import { h } from "../../lib/dom.js";
import { capitalised } from "../../lib/format.js";
import { callout } from "../../lib/widgets.js";
import { allMachines, drawInstall, lastInstall } from "../../machine_status.js";

const MAX_INSTALLS = 5;

/** @param {Api.JobStatus} job */
export function lacksMachines({ machines }) {
  return Boolean(machines?.unable.length || machines?.unreachable);
}

/** @param {Api.JobStatus} job */
export function drawMachines(job) {
  if (!job.machines || !lacksMachines(job)) return null;
  const { summary, unable, fixes } = job.machines;
  const lacking = new Set(unable.flatMap((one) => (["engine", "build"].includes(one.reason) ? one.nodes : [])));
  const installs = allMachines().flatMap((machine) => {
    const install = lacking.has(machine.node) && lastInstall(machine);
    return install && install.state !== "done" ? [drawInstall(install, `${machine.name}: ${install.message}`)] : [];
  });
  const content = h(
    "section.job-machines",
    { "aria-label": "Machines for this job" },
    h("strong", {}, capitalised(summary)),
    h(
      "ul.plain",
      {},
      unable.map((one) => h("li", { title: one.names.join(", ") }, `${one.text}.`)),
    ),
    fixes.map((fix) => drawFix(job, fix)),
    installs.slice(0, MAX_INSTALLS),
  );
  return callout(lacking.size > 0 ? "warn" : "idle", content);
}

/**
 * @param {Api.JobStatus} job
 * @param {Api.Fix} fix
 */
function drawFix(job, fix) {
  const run = fixAction(job, fix);
  const text = fix.command && !run ? `${fix.text}: \`${fix.command}\`` : `${fix.text}.`;
  const parts = text.split("`").map((part, index) => (index % 2 ? h("code", {}, part) : part));
  const button = run && h("button", { onclick: () => run().catch(showFailure) }, fix.label);
  return h("div.row", { key: fix.text }, button, h("span", {}, parts));
}
