/** Creates invite codes for new machines, and lists those that can still be used. */

import { choiceField, textField, textOf } from "../actions/fields.js";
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

/** @type {[value: string, text: string][]} */
const ROLES = [
  ["artist", "Artist: renders and submits"],
  ["worker", "Worker: only renders"],
  ["admin", "Admin: manages the farm"],
];

/** @param {AbortSignal} signal */
export function open(signal) {
  const creating = new FormRequest();
  /** @type {Resource<Api.InviteList>} */
  const invites = new Resource(() => get("invites", {}, signal), signal);
  const drawExtension = extensionOffer(signal);
  let changes = 0;
  let code = "";

  /** @param {FormData} form */
  async function create(form) {
    const [uses, hours] = ["uses", "hours"].map((name) => Number(textOf(form, name)));
    code = (await post("invites", { role: textOf(form, "role"), uses, hours })).code;
    changes++;
  }

  /** @param {Api.InviteEntry} invite */
  async function withdraw(invite) {
    await report(post("invites/withdraw", { invite: invite.short }), `Withdrew the invite ${invite.short}.`);
    code = "";
    changes++;
  }

  function drawForm() {
    return h(
      "form.stack",
      { onsubmit: creating.handler(create) },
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
      creating.drawError(),
      h("div.row", {}, h("button.primary", {}, "Create code")),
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
    return formPage(
      TITLE,
      card("New invite", drawForm()),
      h("div.announced", { role: "status" }, code && card("On the new machine", drawSteps(code))),
      card("Blender extension", drawExtension()),
      card("Open invites", drawList()),
    );
  }

  return { title: () => TITLE, draw };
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
