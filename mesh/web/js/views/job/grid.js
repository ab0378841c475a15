/** A job's frames as thumbnails, which can be filtered, selected and rendered again. */

import { rerender } from "../../actions/jobs.js";
import { thumbnailUrl } from "../../job_status.js";
import { h } from "../../lib/dom.js";
import { count, duration, number, percent } from "../../lib/format.js";
import { frameSetText } from "../../lib/frame_set.js";
import { icon } from "../../lib/icons.js";
import { href, place, setQuery } from "../../lib/router.js";
import { badge, empty, progress } from "../../lib/widgets.js";
import { RowWindow } from "../../lib/windowed.js";
import { may } from "../../session.js";
import { FLAGS } from "./sheet.js";

/** @import { Sheet } from "./sheet.js" */
/** @typedef {{length: number, at: (index: number) => number | undefined}} Frames */

const GAP = 12;
const CAPTION = 30;
/** Browsers cannot scroll through more than about 17 million pixels, so a very long job is shown in parts. */
const PART = 50_000;

export class Grid {
  #sheet;
  #window;
  /** @type {Set<number>} */
  #selected = new Set();
  /** The position of the frame that was last clicked, from which Shift extends the selection. */
  #anchor = 0;

  /**
   * @param {Sheet} sheet
   * @param {AbortSignal} signal
   */
  constructor(sheet, signal) {
    this.#sheet = sheet;
    this.#window = new RowWindow(signal);
  }

  /** @param {Api.JobStatus} job */
  draw(job) {
    const flagged = this.#matching("flagged", (tile) => tile.flags.length > 0);
    const failed = this.#matching("failed", (tile) => tile.state === "failed");
    const show = place.query.get("show") ?? "";
    const filtered = show === "flagged" ? flagged : show === "failed" ? failed : undefined;
    const frames = filtered ?? this.#sheet.frames;
    /** @type {[value: string, text: string, amount: number][]} */
    const filters = [
      ["", "All", job.frames_total],
      ["flagged", "Look wrong", flagged.length],
      ["failed", "Failed", failed.length],
    ];
    const buttons = filters
      .filter(([value, , amount]) => amount > 0 || value === show)
      .map(([value, text, amount]) => {
        const onclick = () => setQuery({ show: value, from: "" });
        return h("button", { key: text, "aria-pressed": value === show, onclick }, `${text} `, muted(number(amount)));
      });
    return [
      h(
        "div.row.filters",
        { key: "filters" },
        h(
          "div.row.grow",
          { role: "group", "aria-label": "Frames to show" },
          buttons.length > 1 && buttons,
          drawParts(frames),
        ),
        may("artist") && this.#drawRerender(job, filtered ?? flagged, show === "failed" ? "failed" : "flagged"),
      ),
      frames.length > 0
        ? this.#drawTiles(job, frames)
        : empty(this.#sheet.loaded ? `No frames ${show === "failed" ? "failed" : "look wrong"}.` : "Loading…"),
    ];
  }

  /**
   * @param {string} name
   * @param {(tile: Api.FrameTile) => boolean} matches
   */
  #matching(name, matches) {
    return this.#sheet.derive(name, (tiles) =>
      tiles
        .filter(matches)
        .map((tile) => tile.frame)
        .sort((a, b) => a - b),
    );
  }

  /**
   * @param {Api.JobStatus} job
   * @param {number[]} suspects The frames to offer if none is selected.
   * @param {string} kind
   */
  #drawRerender(job, suspects, kind) {
    const selected = this.#selected.size > 0;
    const frames = selected ? [...this.#selected] : suspects;
    const onclick = async () => {
      if (await rerender(job, frameSetText(frames))) this.#selected.clear();
    };
    const what = count(frames.length, `${selected ? "selected" : kind} frame`);
    return [
      selected && h("button.quiet", { key: "clear", onclick: () => this.#selected.clear() }, "Clear selection"),
      frames.length > 0 && h("button", { key: "again", onclick }, icon("again"), `Render ${what} again`),
    ];
  }

  /**
   * @param {Api.JobStatus} job
   * @param {Frames} frames
   */
  #drawTiles(job, frames) {
    const width = this.#window.width || innerWidth - 48;
    const columns = Math.max(2, Math.floor((width + GAP) / (frames.length > 12 ? 200 : 300)));
    const shape = job.width && job.height ? Math.min(1.25, Math.max(0.4, job.height / job.width)) : 9 / 16;
    const pictureHeight = Math.round(((width + GAP) / columns - GAP) * shape);
    const start = Math.min(Number(place.query.get("from")) || 0, frames.length - 1);
    const length = Math.min(PART, frames.length - start);
    const rows = this.#window.visible(Math.ceil(length / columns), pictureHeight + CAPTION + GAP);
    const tiles = [];
    for (let at = rows.first * columns; at < Math.min(length, rows.end * columns); at++) {
      const position = { "aria-posinset": start + at + 1, "aria-setsize": frames.length };
      tiles.push(h("li", { key: frames.at(start + at), ...position }, this.#drawTile(job, frames, start + at)));
    }
    const style = {
      "--columns": columns,
      "--picture-height": `${pictureHeight}px`,
      "--caption-height": `${CAPTION}px`,
      gap: `${GAP}px`,
      padding: `${rows.above}px 0 ${rows.below}px`,
    };
    return h("ul.plain.tiles", { key: "tiles", "aria-label": "Frames", style, drawn: this.#window.measure }, tiles);
  }

  /**
   * @param {Api.JobStatus} job
   * @param {Frames} frames
   * @param {number} index
   */
  #drawTile(job, frames, index) {
    const frame = frames.at(index) ?? 0;
    const tile = this.#sheet.tiles.get(frame);
    const running = this.#sheet.rendering.get(frame);
    const checked = this.#selected.has(frame);
    /** @param {MouseEvent} event */
    const onclick = (event) => this.#select(frames, index, event.shiftKey, !checked);
    const box = { type: "checkbox", "aria-label": `Select frame ${frame}`, checked, onclick };
    return [
      h(
        "a.tile",
        { href: href(`/jobs/${job.job}/frames/${frame}`), class: checked && "selected" },
        h("div.poster", {}, tile || this.#sheet.loaded ? drawPicture(job, frame, tile, running) : drawLoading()),
        h(
          "div.caption",
          {},
          h("strong", {}, h("span.unseen", {}, "Frame "), frame),
          h("span.muted.clip", {}, caption(tile, running)),
        ),
      ),
      tile && may("artist") && h("input", box),
    ];
  }

  /**
   * @param {Frames} frames
   * @param {number} index
   * @param {boolean} extend
   * @param {boolean} selected
   */
  #select(frames, index, extend, selected) {
    const other = extend ? Math.min(this.#anchor, frames.length - 1) : index;
    for (let at = Math.min(index, other); at <= Math.max(index, other); at++) {
      const frame = frames.at(at) ?? 0;
      if (selected && this.#sheet.tiles.has(frame)) this.#selected.add(frame);
      else this.#selected.delete(frame);
    }
    this.#anchor = index;
  }
}

/** @param {string} text */
function muted(text) {
  return h("span.muted", {}, text);
}

function drawLoading() {
  return h("div.pending", {}, "Loading…");
}

/** @param {Frames} frames */
function drawParts(frames) {
  if (frames.length <= PART) return null;
  /** @param {{target: HTMLSelectElement}} event */
  const onchange = (event) => setQuery({ from: event.target.value });
  const starts = Array.from({ length: Math.ceil(frames.length / PART) }, (_, part) => part * PART);
  return h(
    "select",
    { "aria-label": "Part of the job", value: place.query.get("from") ?? "0", onchange },
    starts.map((start) => h("option", { value: String(start) }, `From frame ${frames.at(start)}`)),
  );
}

/**
 * @param {Api.JobStatus} job
 * @param {number} frame
 * @param {Api.FrameTile | undefined} tile
 * @param {Api.RenderingFrame | undefined} running
 */
function drawPicture(job, frame, tile, running) {
  if (tile?.state === "done") {
    /** @param {{target: HTMLElement, type: string}} event */
    const mark = ({ target, type }) => target.classList.toggle("broken", type === "error");
    const src = thumbnailUrl(job, frame, tile.version);
    return [
      h("img", { key: tile.version, src, alt: "", decoding: "async", onerror: mark, onload: mark }),
      h("span.no-preview", {}, "No preview"),
      h(
        "div.flags",
        {},
        tile.change && h("span", { title: tile.change }, badge("busy", "Not reused")),
        tile.flags.map((flag) => badge("warn", FLAGS[flag].label)),
      ),
    ];
  }
  if (running) return h("div.pending", {}, percent(running.fraction), progress("Rendered", ["busy", running.fraction]));
  return h("div.pending", {}, tile ? badge("bad", "Failed") : job.state === "cancelled" ? "Cancelled" : "Waiting");
}

/**
 * @param {Api.FrameTile | undefined} tile
 * @param {Api.RenderingFrame | undefined} running
 */
function caption(tile, running) {
  if (tile?.unchanged) return "unchanged";
  if (tile?.state === "done") return [tile.nodes.join(", "), duration(tile.seconds), ...tile.builds].join(" · ");
  return running?.nodes.join(", ");
}
