/** The view of a URL that names nothing. */

import { h } from "../lib/dom.js";
import { href } from "../lib/router.js";

/** @returns {import("../lib/router.js").View} */
export function open() {
  return {
    title: () => "Not found",
    draw: () => [
      h("h1", {}, "There is no such page"),
      h("p", {}, "Check the address, or go to the ", h("a", { href: href("/") }, "overview"), "."),
    ],
  };
}
