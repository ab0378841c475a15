/** Small pieces that several views show. Their styles are in css/widgets.css. */

import { h } from "./dom.js";
import { icon } from "./icons.js";

/** @import { Attributes, Child } from "./dom.js" */
/** @import { IconName } from "./icons.js" */
/** @typedef {"good" | "busy" | "warn" | "bad" | "idle"} Tone */

/**
 * @param {Tone} tone
 * @param {string} text
 */
export function badge(tone, text) {
  return h(`span.badge.${tone}`, {}, text);
}

/**
 * @param {string} label
 * @param {...[tone: Tone, fraction: number]} parts The first is the value that screen readers announce.
 */
export function progress(label, ...parts) {
  return h(
    "div.progress",
    { role: "progressbar", "aria-label": label, "aria-valuenow": Math.floor(parts[0][1] * 100) },
    parts.map(([tone, fraction]) => h(`span.${tone}`, { style: { width: `${fraction * 100}%` } })),
  );
}

/**
 * @param {Tone} tone
 * @param {...Child} content
 */
export function callout(tone, ...content) {
  return h(`div.callout.${tone}`, {}, toneIcon(tone), h("div.grow.text", {}, content));
}

/** @param {Tone} tone */
export function toneIcon(tone) {
  if (tone === "good") return icon("check");
  return icon(tone === "warn" || tone === "bad" ? "warning" : "info");
}

/**
 * @param {string} title
 * @param {...Child} content
 */
export function card(title, ...content) {
  return h("section.card.stack", { key: title }, h("h2", {}, title), content);
}

/**
 * A list of names and values. Entries without a value are left out.
 * @param {Record<string, Child>} entries
 */
export function facts(entries) {
  const given = Object.entries(entries).filter(([, value]) => value || value === 0);
  return h(
    "dl.facts",
    {},
    given.map(([name, value]) => [h("dt", {}, name), h("dd", {}, value)]),
  );
}

/** @param {...Child} content */
export function empty(...content) {
  return h("div.empty", {}, content);
}

/**
 * A button that shows only an icon.
 * @param {IconName} name
 * @param {string} label
 * @param {Attributes} attributes
 */
export function iconButton(name, label, attributes) {
  return h("button.quiet", { type: "button", "aria-label": label, title: label, ...attributes }, icon(name));
}

/**
 * @param {string} label
 * @param {[text: string, href: string, current: boolean][]} links
 */
export function tabs(label, links) {
  return h(
    "nav.tabs",
    { "aria-label": label },
    links.map(([text, href, current]) => h("a", { href, "aria-current": current ? "page" : undefined }, text)),
  );
}
