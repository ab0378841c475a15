/** The farm as the node last reported it. */

import { get } from "./lib/api.js";
import { redraw } from "./lib/dom.js";

export const farm = {
  /** Whether the first report has arrived. */
  loaded: false,
  name: "",
  /** Changes with every report. */
  revision: 0,
  /**
   * Newest first. A job's object is replaced only when the job has changed.
   * @type {Api.JobStatus[]}
   */
  jobs: [],
  /** @type {Api.NodeStatus[]} */
  nodes: [],
  /**
   * Oldest first.
   * @type {Api.EventStatus[]}
   */
  events: [],
  framesPerMinute: 0,
  /** Why no other node answers, if some should. */
  alone: "",
  /** The Unix time in milliseconds at which the connection was lost, or 0. */
  staleSince: 0,
};

export async function followFarm() {
  for (;;) {
    const status = await get("status", { after: farm.revision, wait: 5 });
    const { name, revision, jobs, nodes, events, alone } = status;
    Object.assign(farm, { loaded: true, name, revision, jobs, nodes, events, alone });
    redraw();
  }
}
