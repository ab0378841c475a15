/** Shows the user's login, and shares, lists and revokes login links. */

import { choiceField, textField, textOf } from "../actions/fields.js";
import { get, post } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { capitalised, count, moment } from "../lib/format.js";
import { copyable, DURATIONS, endableList, FormRequest, formPage } from "../lib/forms.js";
import { report } from "../lib/notices.js";
import { Resource } from "../lib/resource.js";
import { href } from "../lib/router.js";
import { callout, card, facts } from "../lib/widgets.js";
import { checkSession, logOut, may, ROLES, session } from "../session.js";

const RIGHTS = {
  viewer: "can only look",
  worker: "manages this machine",
  artist: "submits and manages jobs",
  admin: "manages the farm",
};

/** @param {AbortSignal} signal */
export function open(signal) {
  const [sharing, leaving] = [new FormRequest(), new FormRequest()];
  /** @type {Resource<Api.WebLinkList>} */
  const links = new Resource(() => get("web/links", {}, signal), signal);
  let changes = 0;
  /** @type {Api.NewWebLink | undefined} */
  let created;

  /** @param {FormData} form */
  async function share(form) {
    const [label, role, hours] = ["label", "role", "hours"].map((name) => textOf(form, name));
    created = await post("web/links", { label, role, hours: Number(hours), shared: true });
    changes++;
  }

  /** @param {Api.WebLink} link */
  async function revoke(link) {
    await report(post("web/links/revoke", { link: link.id }), "Revoked the link, and logged out its users.");
    if (created?.link.id === link.id) created = undefined;
    changes++;
    await checkSession();
  }

  function drawLogin() {
    return [
      facts({
        Role: describeRole(session.role),
        Machine: session.node_name,
        Link: session.link.label,
        Expires: moment(session.link.expires_ms),
      }),
      leaving.drawError(),
      h(
        "div.row",
        {},
        h("button", { onclick: () => leaving.run(logOut) }, "Log out"),
        may("admin") && h("a.button", { href: href("/invite") }, "Invite a machine"),
      ),
    ];
  }

  function drawSharing() {
    if (!session.shared_url) {
      return [
        h(
          "p",
          {},
          "Only this machine can open the page. To share it, press “Share a Link” in Blender, or run this there:",
        ),
        copyable("command", "mesh web sharing on"),
      ];
    }
    const roles = ROLES.filter(may).map((role) => /** @type {[string, string]} */ ([role, describeRole(role)]));
    return h(
      "form.stack",
      { onsubmit: sharing.handler(share) },
      h(
        "div.fields",
        {},
        choiceField("role", "Role", roles),
        textField("label", "Label", "Who the link is for.", "", { maxlength: 100 }),
        choiceField("hours", "Valid for", DURATIONS),
      ),
      sharing.drawError(),
      h("div.row", {}, h("button.primary", {}, "Create link")),
    );
  }

  function drawLinks() {
    const list = links.read(changes)?.links;
    if (links.error) return callout("bad", links.error);
    if (!list?.length) return h("p.muted", {}, list ? "You have not shared a link." : "Loading…");
    return endableList(
      "Revoke",
      [...list].reverse().map((link) => ({
        key: link.id,
        name: `${link.label || `Link ${link.id}`}${link.id === session.link.id ? " (your login)" : ""}`,
        about: [
          capitalised(link.role),
          link.shared ? "shared" : `only on ${session.node_name}`,
          count(link.sessions, "browser"),
          `until ${moment(link.expires_ms)}`,
        ].join(" · "),
        end: () => revoke(link),
      })),
    );
  }

  const draw = () =>
    formPage(
      "Access",
      card("Your login", drawLogin()),
      may("worker") && [
        card("Share this page", drawSharing()),
        h("div.announced", { role: "status" }, created && card("New link", drawLink(created))),
        card("Login links", drawLinks()),
      ],
    );
  return { title: () => "Access", draw };
}

/** @param {Api.WebSession["role"]} role */
function describeRole(role) {
  return `${capitalised(role)}: ${RIGHTS[role]}`;
}

/** @param {Api.NewWebLink} created */
function drawLink({ link, url: address, qr, fingerprint }) {
  return h(
    "div.new-link",
    {},
    drawQrCode(qr),
    h(
      "div.stack",
      {},
      h(
        "p",
        {},
        `Anybody who has this link can log in as ${link.role} until ${moment(link.expires_ms)}. It is not shown again.`,
      ),
      copyable("link", address),
      fingerprint && [
        h("p.muted", {}, "Browsers warn about this machine's certificate. Continue if its SHA-256 fingerprint is:"),
        h("code.text.muted", {}, fingerprint),
      ],
    ),
  );
}

/** @param {string[]} rows */
function drawQrCode(rows) {
  const runs = rows.flatMap((row, y) =>
    [...row.matchAll(/1+/g)].map(({ index, 0: run }) => `M${index} ${y + 0.5}h${run.length}`),
  );
  return h(
    "svg.qr",
    { viewBox: `0 0 ${rows.length} ${rows.length}`, role: "img", "aria-label": "QR code of the link" },
    h("path", { d: runs.join("") }),
  );
}
