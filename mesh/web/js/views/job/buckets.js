/** The map of a frame's buckets, coloured by the machine that renders each. */

import { h } from "../../lib/dom.js";
import { count } from "../../lib/format.js";

/**
 * Hues a golden angle apart stay distinct for any number of machines.
 * @param {Api.BucketArea[]} buckets
 */
function hues(buckets) {
  const nodes = [...new Set(buckets.map((bucket) => bucket.node))].filter(Boolean).sort();
  return new Map(nodes.map((node, index) => [node, (250 + index * 137.5) % 360]));
}

/**
 * @param {Api.BucketArea[]} buckets
 * @param {number} width The frame's size in pixels.
 * @param {number} height
 * @param {number} scale
 */
export function drawBucketMap(buckets, width, height, scale) {
  const hue = hues(buckets);
  return h(
    "svg.buckets",
    { viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": "Map of the frame's buckets" },
    buckets.map(({ node, state, ...box }) => {
      const fits = box.width * scale > node.length * 7 + 8 && box.height * scale > 18;
      const centre = { x: box.x + box.width / 2, y: box.y + box.height / 2, "font-size": 12 / scale };
      return h(
        `g.${state}`,
        { style: { "--hue": hue.get(node) } },
        h("rect", box, h("title", {}, node ? `${node}: ${state}` : state)),
        fits && h("text", centre, node),
      );
    }),
  );
}

/** @param {Api.BucketArea[]} buckets */
export function drawBucketLegend(buckets) {
  return h(
    "ul.plain.legend",
    { "aria-label": "Buckets by machine" },
    [...hues(buckets)].map(([node, hue]) => {
      const own = buckets.filter((bucket) => bucket.node === node);
      const done = own.filter((bucket) => bucket.state === "done").length;
      const running = done < own.length ? `, ${own.length - done} in progress` : "";
      const text = h("span.muted", {}, `${count(done, "bucket")} done${running}`);
      return h("li", { key: node, style: { "--hue": hue } }, h("span.text", {}, node), text);
    }),
  );
}
