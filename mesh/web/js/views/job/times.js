/** Where a job's time went: a plot of each frame's phases, and each machine's share. */

import { h } from "../../lib/dom.js";
import { capitalised, duration, number } from "../../lib/format.js";
import { href } from "../../lib/router.js";
import { card, empty, facts } from "../../lib/widgets.js";

/** @import { Sheet } from "./sheet.js" */

/** In a longer job, each bar is the slowest of several frames. */
const MAX_BARS = 240;
const HUES = [70, 250, 150, 320, 20];
const TICKS = [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600];

/**
 * @param {Api.JobStatus} job
 * @param {Sheet} sheet
 */
export function drawTimes(job, sheet) {
  return sheet.derive("times", (tiles) => {
    const done = tiles.filter((tile) => tile.state === "done");
    if (done.length === 0) return empty("Times appear when the first frame is done.");
    return h("div.times", { key: "times" }, card("Time per frame", drawPlot(job, sheet, done)), drawShares(done));
  });
}

/**
 * @param {Api.JobStatus} job
 * @param {Sheet} sheet
 * @param {Api.FrameTile[]} done
 */
function drawPlot(job, { frames, phases }, done) {
  const perBar = Math.ceil(frames.length / MAX_BARS);
  /** @type {(Api.FrameTile | undefined)[]} */
  const bars = Array.from({ length: Math.ceil(frames.length / perBar) });
  for (const tile of done) {
    const at = Math.floor(frames.indexOf(tile.frame) / perBar);
    if (tile.seconds >= (bars[at]?.seconds ?? 0)) bars[at] = tile;
  }
  const sorted = done.toSorted((a, b) => a.seconds - b.seconds);
  const slowest = sorted[sorted.length - 1];
  const tick = TICKS.find((step) => step * 4 >= slowest.seconds) ?? Math.ceil(slowest.seconds / 4 / 3600) * 3600;
  const lines = Math.max(1, Math.ceil(slowest.seconds / tick));
  const totals = phases.map((_, index) => done.reduce((sum, tile) => sum + (tile.phases[index] ?? 0), 0));
  return [
    h(
      "div.plot",
      { "aria-hidden": true },
      h(
        "div.axis",
        {},
        Array.from({ length: lines + 1 }, (_, line) => h("span", {}, duration((lines - line) * tick))),
      ),
      h(
        "div.bars",
        { style: { "--lines": lines, gap: bars.length > 80 ? "0" : "2px" } },
        bars.map((tile) => (tile ? drawBar(job, tile, lines * tick) : h("span"))),
      ),
      h(
        "div.row.ends",
        {},
        h("span.grow", {}, `Frame ${frames.at(0)}`),
        frames.length > 1 && `Frame ${frames.at(frames.length - 1)}`,
      ),
    ),
    h(
      "ul.plain.legend.across",
      { "aria-label": "Mean time of each phase" },
      phases.map(
        (name, index) =>
          totals[index] > 0 &&
          h(
            "li",
            { style: { "--hue": HUES[index % HUES.length] } },
            capitalised(name),
            h("span.muted", {}, `${duration(totals[index] / done.length)} on average`),
          ),
      ),
    ),
    facts({
      Fastest: frameLink(job, sorted[0]),
      Median: duration(sorted[Math.floor(sorted.length / 2)].seconds),
      Slowest: frameLink(job, slowest),
      "Each bar": perBar > 1 && `the slowest of ${perBar} frames`,
    }),
  ];
}

/**
 * @param {Api.JobStatus} job
 * @param {Api.FrameTile} tile
 * @param {number} maxSeconds
 */
function drawBar(job, { frame, seconds, nodes, phases }, maxSeconds) {
  const title = `Frame ${frame}: ${duration(seconds)} on ${nodes.join(", ")}`;
  return h(
    "a",
    { href: href(`/jobs/${job.job}/frames/${frame}`), tabindex: -1, title },
    phases.map(
      (time, index) =>
        time > 0 &&
        h("span", { style: { height: `${(100 * time) / maxSeconds}%`, "--hue": HUES[index % HUES.length] } }),
    ),
  );
}

/**
 * @param {Api.JobStatus} job
 * @param {Api.FrameTile} tile
 */
function frameLink(job, { frame, seconds }) {
  return h(
    "p",
    {},
    `${duration(seconds)}, `,
    h("a", { href: href(`/jobs/${job.job}/frames/${frame}`) }, `frame ${frame}`),
  );
}

/** @param {Api.FrameTile[]} done */
function drawShares(done) {
  /** @type {Map<string, {frames: number, seconds: number}>} */
  const shares = new Map();
  for (const { nodes, seconds } of done) {
    const name = nodes.length === 1 ? nodes[0] : "Split across machines";
    const share = shares.get(name) ?? { frames: 0, seconds: 0 };
    shares.set(name, { frames: share.frames + 1, seconds: share.seconds + seconds });
  }
  const heads = [h("th", {}, "Machine"), h("th.number", {}, "Frames"), h("th.number", {}, "Mean time")];
  const rows = [...shares]
    .sort(([, a], [, b]) => b.frames - a.frames)
    .map(([name, { frames, seconds }]) =>
      h(
        "tr",
        {},
        h("td.text", {}, name),
        h("td.number", {}, number(frames)),
        h("td.number", {}, duration(seconds / frames)),
      ),
    );
  return card("By machine", h("table.table", {}, h("thead", {}, h("tr", {}, heads)), h("tbody", {}, rows)));
}
