/** Creates invite codes for new machines, and lists those that can still be used. */

import { checkField, choiceField, textField, textOf } from "../actions/fields.js";
import { farm } from "../farm.js";
import { get, post } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { capitalised, count, moment } from "../lib/format.js";
import { copyable, DURATIONS, endableList, FormRequest, formPage } from "../lib/forms.js";
import { report } from "../lib/notices.js";
import { Resource } from "../lib/resource.js";
import { callout, card } from "../lib/widgets.js";
import { may, session } from "../session.js";
import { extensionOffer } from "./extension.js";

const TITLE = "Invite a machine";
const OPEN_PORT = "Open a port on my router";

/** @type {[value: string, text: string][]} */
const ROLES = [
  ["artist", "Artist: renders and submits"],
  ["worker", "Worker: only renders"],
  ["admin", "Admin: manages the farm"],
];

/** @type {[value: string, text: string][]} */
const PLACES = [
  ["local", "On this network"],
  ["internet", "On the internet"],
  ["address", "On a VPN, or through a port that I have forwarded"],
];

/** @param {AbortSignal} signal */
export function open(signal) {
  const creating = new FormRequest();
  /** @type {Resource<Api.InviteList>} */
  const invites = new Resource(() => get("invites", {}, signal), signal);
  /** @type {Resource<Api.PortStatus>} */
  const mapping = new Resource(() => get("port", {}, signal), signal);
  const drawExtension = extensionOffer(signal);
  let changes = 0;
  let code = "";
  let place = "local";
  let hasChosenRole = false;

  /** @param {FormData} form */
  async function create(form) {
    const [uses, hours] = ["uses", "hours"].map((name) => Number(textOf(form, name)));
    const terms = { role: textOf(form, "role"), uses, hours };
    code = "";
    if (place === "local") {
      code = (await post("invites", terms)).code;
    } else {
      const route = { addresses: form.getAll("address"), open_port: form.has("open_port") };
      code = (await post("invites/internet", { ...terms, ...route })).code;
    }
    changes++;
  }

  /** @param {Event & {target: HTMLSelectElement, currentTarget: HTMLFormElement}} event */
  function onchange({ target, currentTarget }) {
    if (target.name === "role") hasChosenRole = true;
    if (target.name !== "place") return;
    place = target.value;
    const role = /** @type {HTMLSelectElement} */ (currentTarget.elements.namedItem("role"));
    if (!hasChosenRole) role.value = place === "local" ? "artist" : "worker";
  }

  async function closePort() {
    await report(post("port/close"), "Turned port mapping off.");
    code = "";
    changes++;
  }

  /** @param {Api.InviteEntry} invite */
  async function withdraw(invite) {
    await report(post("invites/withdraw", { invite: invite.short }), `Withdrew the invite ${invite.short}.`);
    code = "";
    changes++;
  }

  /** @param {Api.PortStatus | undefined} port */
  function drawForm(port) {
    return h(
      "form.stack",
      { onsubmit: creating.handler(create), onchange },
      choiceField("place", "Where is the machine?", PLACES),
      h(
        "div.fields",
        {},
        choiceField("role", "Role", ROLES),
        textField("uses", "Machines", "How many may use the code.", "1", {
          type: "number",
          min: 1,
          max: 10000,
          required: true,
        }),
        choiceField("hours", "Valid for", DURATIONS),
      ),
      h("p.muted", {}, "Every member, even a worker, can read the scenes and frames of all jobs."),
      place === "internet" && port && !port.address && drawPermission(port),
      place === "address" &&
        textField("address", "Address", "Where it can reach the farm, such as home.example:7401.", "", {
          required: true,
        }),
      creating.error && drawRefusal(creating.error),
      h("div.row", { key: "submit" }, h("button.primary", {}, creating.busy ? "Creating…" : "Create code")),
    );
  }

  function drawList() {
    const list = invites.read(`${changes} ${farm.machines.length}`)?.invites;
    if (invites.error) return callout("bad", invites.error);
    if (!list?.length) return h("p.muted", {}, list ? "No invite is open." : "Loading…");
    return endableList(
      "Withdraw",
      list.map((invite) => ({
        key: invite.short,
        name: `${capitalised(invite.role)} invite ${invite.short}`,
        about: `${count(invite.uses_left, "use")} left · until ${moment(invite.until_ms)} · made on ${invite.by}`,
        end: () => withdraw(invite),
      })),
    );
  }

  function draw() {
    if (!may("admin")) {
      return formPage(TITLE, callout("idle", "Only admins can invite machines. Ask an admin for an invite code."));
    }
    const port = mapping.read(`${changes}`);
    return formPage(
      TITLE,
      card("New invite", drawForm(port)),
      h("div.announced", { role: "status" }, code && card("On the new machine", drawSteps(code))),
      port && (port.enabled || port.problem) && card("Port on the router", drawPort(port, closePort)),
      card("Blender extension", drawExtension()),
      card("Open invites", drawList()),
    );
  }

  return { title: () => TITLE, draw };
}

/** @param {Api.PortStatus} port */
function drawPermission(port) {
  if (session.link.shared) {
    return callout("idle", `If the router has to open a port, only the user of ${session.node_name} can allow that.`);
  }
  return h("div", { key: "permission" }, checkField("open_port", OPEN_PORT), h("p.muted", {}, port.notice));
}

/**
 * Shows the node's message with this form's fields in place of commands, and its alternatives as a list.
 * @param {import("../lib/api.js").ApiError} error
 */
function drawRefusal(error) {
  /** @param {string} address */
  const enter = (address) => `enter ${address} under “On a VPN, or through a port that I have forwarded”`;
  error.reword({
    ...(session.link.shared ? {} : { "open-port": `tick “${OPEN_PORT}”` }),
    "invite-at": ({ port }) => enter(`ADDRESS:${port}`),
    "invite-at-public": ({ port }) => enter(`PUBLIC_ADDRESS:${port}`),
    "invite-at-vpn": ({ port }) => enter(`VPN_ADDRESS:${port}`),
    "friend-invites": "starts a new farm and invites you as an artist",
  });
  const paragraphs = [""];
  for (const { proposal, text } of error.parts) {
    if (proposal === "alternative") paragraphs.push("");
    else paragraphs[paragraphs.length - 1] += text;
  }
  const [cause = "", ...alternatives] = paragraphs.map((text) => text.trim());
  return h(
    "div.stack",
    { key: "error", role: "alert" },
    callout("bad", cause),
    alternatives.map((text) => callout("idle", text)),
  );
}

/**
 * @param {Api.PortStatus} port
 * @param {() => unknown} close
 */
function drawPort(port, close) {
  return h(
    "div.row",
    {},
    h("p.grow.text", {}, port.summary),
    port.enabled && h("button.danger", { onclick: close }, "Close port"),
  );
}

/** @param {string} code */
function drawSteps(code) {
  const address = farm.nodes.find((node) => node.node === session.node)?.address;
  return h(
    "ol.steps",
    {},
    h(
      "li",
      {},
      h("p", {}, "In Blender, install the extension below and press Join a Farm in Properties > Render > Render Mesh."),
      h("p", {}, "Or install the mesh and start it in a terminal:"),
      copyable("command", "mesh join --code"),
    ),
    h("li", {}, h("p", {}, "Paste this code when you are asked. It is not shown again."), copyable("code", code)),
    address &&
      !code.includes("@") &&
      h(
        "li",
        {},
        h(
          "p",
          {},
          "If the machine is on another network and does not find the farm, name an address that it can reach:",
        ),
        copyable("address", address),
        h("p", {}, "In a terminal:"),
        copyable("command with the address", `mesh join --code --at ${address}`),
      ),
  );
}
