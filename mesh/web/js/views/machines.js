/** The list of all machines, including those that are off. */

import { checkMachines, machineActions } from "../actions/machines.js";
import { h } from "../lib/dom.js";
import { bytes, capitalised, count, number, percent } from "../lib/format.js";
import { icon } from "../lib/icons.js";
import { href } from "../lib/router.js";
import {
  activityText,
  allMachines,
  devices,
  lastInstall,
  loadMeter,
  machineBadge,
  remark,
  STATES,
  stateOf,
} from "../machine_status.js";
import { drawTroubleLine, machineProblems } from "../problems.js";
import { may } from "../session.js";
import { List, twoLines } from "./list.js";

/** @import { Machine } from "../machine_status.js" */

const STATE_ORDER = Object.keys(STATES);

/** @type {import("./list.js").Column<Machine>[]} */
const COLUMNS = [
  { name: "name", label: "Machine", cell: drawName, order: (machine) => machine.name },
  { name: "state", label: "State", cell: machineBadge, order: (machine) => STATE_ORDER.indexOf(stateOf(machine)) },
  { name: "work", label: "Work", cell: drawWork, order: ({ live }) => live?.activities[0]?.job_name ?? "" },
  {
    name: "load",
    label: "Load",
    cell: ({ live }) => live && [loadMeter(live), h("div.beneath.muted", {}, percent(live.load))],
    order: ({ live }) => live?.load ?? -1,
    descending: true,
  },
  {
    name: "hardware",
    label: "Hardware",
    cell: ({ status }) => status && !status.offline && twoLines(hardware(status), devices(status)),
    order: ({ status }) => status?.slots ?? -1,
    descending: true,
  },
  { name: "site", label: "Site", cell: ({ site }) => twoLines(site, ""), order: ({ site }) => site },
  {
    name: "release",
    label: "Release",
    cell: ({ status }) => twoLines(status?.release, status?.system ?? ""),
    order: ({ status }) => status?.release ?? "",
  },
  {
    name: "frames",
    label: "Frames",
    cell: ({ status }) => status && number(status.frames_done),
    order: ({ status }) => status?.frames_done ?? -1,
    descending: true,
  },
];

/**
 * @param {AbortSignal} signal
 * @returns {import("../lib/router.js").View}
 */
export function open(signal) {
  const list = new List(
    {
      noun: "machine",
      id: (machine) => machine.node,
      text: ({ name, short, site, tags, status }) =>
        [name, short, site, tags, status?.role, status?.release, status?.system, status?.engines, status?.offers].join(
          " ",
        ),
      state: stateOf,
      states: Object.entries(STATES).map(([state, [, text]]) => [state, text]),
      facets: [
        { name: "tag", label: "Tag", all: "All tags", values: (machine) => machine.tags },
        { name: "site", label: "Site", all: "All sites", values: (machine) => enclosing(machine.site) },
      ],
      columns: COLUMNS,
      sort: "name",
      actions: may("worker") && machineActions,
    },
    signal,
  );
  return {
    title: () => "Machines",
    draw: () => [
      h(
        "div.row",
        {},
        h("h1.grow", {}, "Machines"),
        may("worker") && h("button", { onclick: () => checkMachines([]) }, icon("check"), "Check all"),
        may("admin") && h("a.button", { href: href("/invite") }, icon("plus"), "Invite"),
      ),
      list.draw(allMachines()),
    ],
  };
}

/**
 * A site and the groups that contain it: `paris` and `paris/floor2`.
 * @param {string} site
 */
function enclosing(site) {
  return site.split("/").map((_, index, parts) => parts.slice(0, index + 1).join("/"));
}

/** @param {Api.NodeStatus} node */
function hardware({ slots, memory_bytes }) {
  return [slots > 0 && count(slots, "thread"), memory_bytes > 0 && bytes(memory_bytes)].filter(Boolean).join(", ");
}

/** @param {Machine} machine */
function drawName({ node, name, tags, status }) {
  const pool = status?.pool && `pool ${status.pool}`;
  const labels = [status?.is_me && "serves this page", status?.role === "admin" && "admin", pool, ...tags];
  return h(
    "a.subject",
    { href: href(`/machines/${node}`) },
    twoLines(h("strong", {}, name), drawTroubleLine(machineProblems(node)) || labels.filter(Boolean).join(" · ")),
  );
}

/** @param {Machine} machine */
function drawWork(machine) {
  const activity = machine.live?.activities[0];
  const install = lastInstall(machine);
  const remarks = [remark(machine), install && install.state !== "done" && capitalised(install.message)].filter(
    Boolean,
  );
  if (!activity) return twoLines("", remarks.join(" · "));
  const job = h("a", { href: href(`/jobs/${activity.job}`) }, activity.job_name);
  return twoLines(job, [activityText(activity), ...remarks].join(" · "));
}
