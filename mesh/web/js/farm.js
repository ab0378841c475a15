/** The farm as the node last reported it, kept current by the node's feed. */

import { get, url } from "./lib/api.js";
import { redraw } from "./lib/dom.js";
import { retryImages } from "./lib/images.js";
import { checkSession } from "./session.js";

/** The node sends a message at least every 3 seconds. After this long without one, it counts as hung. */
const SILENCE_MS = 8000;
const MIN_RETRY_MS = 500;
const MAX_RETRY_MS = 5000;
const POLL_MS = 3000;
const MAX_EVENTS = 50;

/** A record's object is replaced only when the record has changed, and a list only when one of its records has. */
export const farm = {
  /** Whether the first report has arrived. It has all machines and the most relevant jobs. */
  loaded: false,
  /** Whether all jobs have arrived. */
  complete: false,
  name: "",
  /** Changes with every report. */
  revision: 0,
  /**
   * Newest first.
   * @type {Api.JobStatus[]}
   */
  jobs: [],
  /**
   * This machine's node, and then the others by name. Gossip forgets a node soon after it has stopped.
   * @type {Api.NodeStatus[]}
   */
  nodes: [],
  /**
   * Every member by name, including those that are off.
   * @type {Api.MachineEntry[]}
   */
  machines: [],
  /**
   * Oldest first.
   * @type {Api.EventStatus[]}
   */
  events: [],
  /** @type {Api.LiveStatus[]} */
  liveSessions: [],
  framesPerMinute: 0,
  /**
   * The problems of everything but jobs, worst first.
   * @type {Api.Problem[]}
   */
  problems: [],
  /** If the connection is lost, the Unix time in milliseconds of the last report. Otherwise 0. */
  staleSince: 0,
};

/** Orders names as people expect, with `render-9` before `render-10`. */
const compareNames = new Intl.Collator(undefined, { numeric: true }).compare;

/** @template {object} T */
class Table {
  /** @type {Map<unknown, T>} */
  #records = new Map();
  /** The records from before a reconnection that the node has not sent again yet. */
  #unconfirmed = new Set();
  /** @type {T[]} */
  #list = [];
  #key;
  #compare;

  /**
   * @param {keyof T} key
   * @param {(a: T, b: T) => number} compare
   */
  constructor(key, compare) {
    this.#key = key;
    this.#compare = compare;
  }

  reconnected() {
    this.#unconfirmed = new Set(this.#records.keys());
  }

  /**
   * Returns the sorted records.
   * @param {T[]} patches
   * @param {string[]} removed
   * @param {boolean} complete
   */
  apply(patches, removed, complete) {
    const added = [];
    for (const patch of patches) {
      const id = patch[this.#key];
      if (!this.#records.has(id)) added.push(patch);
      this.#records.set(id, { ...this.#records.get(id), ...patch });
      this.#unconfirmed.delete(id);
    }
    const gone = complete ? [...removed, ...this.#unconfirmed] : removed;
    if (complete) this.#unconfirmed.clear();
    for (const id of gone) this.#records.delete(id);
    if (patches.length > 0 || gone.length > 0) {
      // The previous order is kept as the starting point, because sorting a sorted list is fast.
      const current = [...this.#list, ...added].map((record) => this.#records.get(record[this.#key]));
      this.#list = current.filter((record) => record !== undefined).sort(this.#compare);
    }
    return this.#list;
  }
}

/** @type {Table<Api.JobStatus>} */
const jobs = new Table("job", (a, b) => b.submitted_ms - a.submitted_ms);
/** @type {Table<Api.NodeStatus>} */
const nodes = new Table("node", (a, b) => Number(b.is_me) - Number(a.is_me) || compareNames(a.name, b.name));
/** @type {Table<Api.MachineEntry>} */
const machines = new Table("node", (a, b) => compareNames(a.name, b.name));

let reportedAt = Date.now();

/** Connects to the node, and reconnects for as long as the page is open. */
export async function followFarm() {
  /** @type {Promise<unknown> | undefined} */
  let checking;
  let hasConnected = false;
  for (let pause = MIN_RETRY_MS; ; pause = Math.min(2 * pause, MAX_RETRY_MS)) {
    const before = farm.revision;
    await receive();
    if (farm.revision !== before) [hasConnected, pause] = [true, MIN_RETRY_MS];
    if (!hasConnected && (await poll())) {
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      continue;
    }
    farm.staleSince = reportedAt;
    redraw();
    // Browsers do not report why a WebSocket was refused. This is not awaited, because a hung node would not answer.
    checking ??= checkSession().finally(() => (checking = undefined));
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
}

/**
 * Applies the messages of one connection. Resolves when it has closed or fallen silent.
 * @returns {Promise<void>}
 */
function receive() {
  return new Promise((resolve) => {
    const address = new URL(url("feed"), location.href);
    address.protocol = address.protocol.replace("http", "ws");
    const socket = new WebSocket(address);
    let watchdog = setTimeout(end, SILENCE_MS);
    let first = true;
    function end() {
      clearTimeout(watchdog);
      socket.onmessage = socket.onclose = null;
      socket.close();
      resolve();
    }
    socket.onclose = end;
    socket.onmessage = ({ data }) => {
      clearTimeout(watchdog);
      watchdog = setTimeout(end, SILENCE_MS);
      if (first) startAgain();
      first = false;
      apply(JSON.parse(data));
    };
  });
}

/**
 * Fetches the whole state once, and returns whether that worked. This stands in for the feed if WebSockets are refused, as iOS
 * does after a certificate warning.
 */
async function poll() {
  const signal = AbortSignal.timeout(SILENCE_MS);
  /** @type {[Api.MeshStatus, Api.MachineList] | null} */
  const answers = await Promise.all([get("status", {}, signal), get("machines", {}, signal)]).catch(() => null);
  if (!answers) return false;
  const [status, listed] = answers;
  startAgain();
  apply({
    complete: true,
    farm: status,
    jobs: status.jobs,
    nodes: status.nodes,
    machines: listed.machines,
    removed: { jobs: [], nodes: [], machines: [] },
    events: status.events,
  });
  return true;
}

/** Call this before the first message of a complete state. */
function startAgain() {
  for (const table of [jobs, nodes, machines]) table.reconnected();
  farm.events = [];
}

/** @param {Api.FeedMessage} message */
function apply(message) {
  const { complete, removed } = message;
  farm.jobs = jobs.apply(message.jobs, removed.jobs, complete);
  farm.nodes = nodes.apply(message.nodes, removed.nodes, complete);
  farm.machines = machines.apply(message.machines, removed.machines, complete);
  farm.events = [...farm.events, ...message.events].sort((a, b) => a.unix_ms - b.unix_ms).slice(-MAX_EVENTS);
  farm.name = message.farm.name;
  farm.framesPerMinute = message.farm.frames_a_minute;
  farm.problems = message.farm.problems;
  farm.liveSessions = message.farm.live;
  farm.loaded = true;
  farm.complete ||= complete;
  farm.revision++;
  retryImages(farm.staleSince > 0);
  farm.staleSince = 0;
  reportedAt = Date.now();
  redraw();
}
