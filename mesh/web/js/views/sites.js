/** The tree of sites, with their relays and the traffic between them. */

import { showFindings } from "../actions/checks.js";
import { farm } from "../farm.js";
import { get, post } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { bytes, count, duration, number, siteName } from "../lib/format.js";
import { icon } from "../lib/icons.js";
import { Resource } from "../lib/resource.js";
import { href } from "../lib/router.js";
import { badge, callout, card, empty, facts, progress } from "../lib/widgets.js";
import { drawProblem, networkProblems } from "../problems.js";
import { may } from "../session.js";

/** @import { Child } from "../lib/dom.js" */

const INTERVAL_MS = 5000;
const MAX_NAMED = 12;

/**
 * @param {AbortSignal} signal
 * @returns {import("../lib/router.js").View}
 */
export function open(signal) {
  /** @type {Resource<Api.SitesStatus>} */
  const sites = new Resource(() => get("sites", {}, signal), signal, INTERVAL_MS);
  return {
    title: () => "Sites",
    draw() {
      const status = sites.read(farm.revision);
      const check = may("worker") && h("button", { onclick: checkSites }, icon("check"), "Check connections");
      return [
        h("div.row", {}, h("h1.grow", {}, "Sites"), check),
        networkProblems().map((problem) => drawProblem(problem)),
        sites.error && !farm.staleSince && callout("bad", sites.error),
        status ? drawSites(status) : empty("Loading…"),
      ];
    },
  };
}

function checkSites() {
  /** @type {Promise<Api.SitesCheck>} */
  const check = post("sites/check");
  return showFindings(
    "Connections to other sites",
    check.then(({ steps }) =>
      steps.map(({ done, found, advice }) => ({ tone: done ? "good" : "bad", text: found, advice })),
    ),
  );
}

/** @param {number} bytesPerSecond */
function rate(bytesPerSecond) {
  return `${bytes(bytesPerSecond)}/s`;
}

/** @param {Api.SitesStatus} status */
function drawSites(status) {
  const machines = status.sites.reduce((sum, site) => sum + site.nodes.length, 0);
  const busiest = Math.max(1, ...status.sites.flatMap((site) => site.nodes.map((node) => node.relay_rate)));
  const explanation =
    status.sites.length > 1
      ? "Each site elects relays. They carry gossip to other sites, and connect the machines that cannot reach each other."
      : "All machines are at one site and connect to each other directly, so they need no relays.";
  const summary = `${count(machines, "machine")} online at ${count(status.sites.length, "site")}`;
  return h(
    "div.sites",
    { key: "sites" },
    h(
      "section.tree",
      { "aria-label": "Relay tree" },
      h("div.card.branch", {}, icon("sites"), h("h2.text", {}, farm.name), h("span.muted", {}, summary)),
      drawBranches(status, "", busiest),
    ),
    h("div.stack", {}, card("Relays", h("p.muted", {}, explanation)), drawFlows(status), drawLinks(status.links)),
  );
}

/**
 * The groups and sites directly below a group.
 * @param {Api.SitesStatus} status
 * @param {string} parent The group's path, or "" for the whole farm.
 * @param {number} busiest The highest rate of any relay.
 * @returns {Child}
 */
function drawBranches(status, parent, busiest) {
  // The groups are sorted by path, so the last one that contains a path is the nearest.
  /** @param {string} prefix */
  const isChild = (prefix) =>
    (status.groups.findLast((group) => prefix.startsWith(`${group.path}/`))?.path ?? "") === parent;
  const sites = status.sites.filter((site) => isChild(`${site.path}/`));
  const groups = status.groups.filter((group) => isChild(group.path));
  return h(
    "ul.plain",
    {},
    sites.map((site) => h("li", { key: `site ${site.path}` }, drawSite(site, busiest))),
    groups.map(({ path, relays }) =>
      h(
        "li",
        { key: `group ${path}` },
        h(
          "div.card.branch",
          {},
          h("h3.text", {}, h("a", { href: href("/machines", { site: path }) }, path)),
          h("span.muted.text", {}, relays.length > 0 && `through ${relays.join(" and ")}`),
        ),
        drawBranches(status, path, busiest),
      ),
    ),
  );
}

/**
 * @param {Api.SiteStatus} site
 * @param {number} busiest
 */
function drawSite(site, busiest) {
  const relays = site.nodes.filter((node) => node.office !== "none");
  const others = site.nodes.filter((node) => node.office === "none");
  const all = href("/machines", { site: site.path });
  const figures = [
    count(site.nodes.length, "machine"),
    site.rtt_ms !== null && `${number(Math.ceil(site.rtt_ms))} ms away`,
    `${rate(site.rate)} with this machine`,
  ];
  const rest = others.length - MAX_NAMED;
  return h(
    "div.card.stack",
    {},
    h(
      "div.row",
      {},
      h("h3.text", {}, h("a", { href: all }, siteName(site.path))),
      site.is_here && badge("good", "This site"),
      site.out_of_reach && badge("bad", "Out of reach"),
      h("span.muted.site-figures", {}, figures.filter(Boolean).join(" · ")),
    ),
    relays.map((node) => drawRelay(node, busiest)),
    others.length > 0 &&
      h(
        "div.row.members",
        {},
        others.slice(0, MAX_NAMED).map((node) => {
          const title = node.via.length > 0 ? `Reached through ${node.via.join(" and ")}` : undefined;
          return h("a.clip", { key: node.node, href: href(`/machines/${node.node}`), title }, node.name);
        }),
        rest > 0 && h("a", { href: all }, `and ${number(rest)} more`),
      ),
  );
}

/**
 * @param {Api.SiteNode} node
 * @param {number} busiest
 */
function drawRelay(node, busiest) {
  const active = node.office === "relay";
  const reached = node.via.length > 0 ? `reached through ${node.via.join(" and ")}` : "";
  const detail = [node.outside || reached, node.why].filter(Boolean).join(" · ");
  return h(
    "div.relay",
    { key: node.node },
    h("span", {}, active ? badge("busy", "Relay") : badge("idle", "Reserve")),
    h(
      "div",
      {},
      h("a.text", { href: href(`/machines/${node.node}`) }, h("strong", {}, node.name)),
      h("div.muted.text", {}, detail),
    ),
    active &&
      h(
        "div.traffic",
        {},
        progress(`Traffic of ${node.name}, compared with the busiest relay`, ["busy", node.relay_rate / busiest]),
        h("div.beneath.muted", {}, node.relay_rate ? `about ${rate(node.relay_rate)}` : "Little or no traffic"),
      ),
  );
}

/** @param {Api.SitesStatus} status */
function drawFlows({ flows, sites }) {
  const entries = flows.map(({ sites: ends, streams, passed }) => [
    ends.map(siteName).join(" ↔ "),
    `${bytes(passed)} in ${count(streams, "connection")}`,
  ]);
  const nothing = h("p.muted", {}, "It forwards no connections now.");
  return (
    sites.length > 1 &&
    card("Forwarded by this machine", flows.length > 0 ? facts(Object.fromEntries(entries)) : nothing)
  );
}

/** @param {Api.LinkStatus[]} links */
function drawLinks(links) {
  return (
    links.length > 0 &&
    card(
      "Links of this machine",
      links.map((link) =>
        facts({
          Address: link.url,
          Limit: link.max_rate > 0 ? rate(link.max_rate) : "none",
          Hours: link.hours,
          "Opens in": link.opens_seconds > 0 && duration(link.opens_seconds),
          Proxy: link.proxy,
        }),
      ),
    )
  );
}
