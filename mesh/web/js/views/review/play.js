/** Plays the shots of a film back to back: `#/play?film=FILM&shot=ID&frame=12`. */

import { h } from "../../lib/dom.js";
import { count, duration } from "../../lib/format.js";
import { href, place } from "../../lib/router.js";
import { badge, callout, empty } from "../../lib/widgets.js";
import { reasonText, SHOT_STATES, shotBadge, shownState } from "../../shot_status.js";
import { followFilm } from "../film/follow.js";
import { FilmMovie } from "./movie.js";
import { shortVersionName } from "./pictures.js";
import { followReels, Sequence } from "./reel.js";
import { gapsOf } from "./strip.js";
import { Theatre } from "./theatre.js";

/** @import { Clip } from "./reel.js" */
/** @import { View } from "../../lib/router.js" */

/**
 * The router keeps a view open while only its query changes, so this opens another player for another film.
 * @param {AbortSignal} signal
 * @returns {View}
 */
export function open(signal) {
  /** @type {{film: string, leaving: AbortController, view: View} | undefined} */
  let opened;
  function current() {
    const film = place.query.get("film") ?? "";
    if (opened?.film !== film) {
      opened?.leaving.abort();
      const leaving = new AbortController();
      opened = { film, leaving, view: openFilm(AbortSignal.any([signal, leaving.signal]), film) };
    }
    return opened.view;
  }
  return { title: () => current().title(), draw: () => current().draw() };
}

/**
 * @param {AbortSignal} signal
 * @param {string} film
 * @returns {View}
 */
function openFilm(signal, film) {
  const readReels = followReels({ film }, signal);
  const states = film ? followFilm(film, signal) : undefined;
  const theatre = new Theatre(signal, { loops: false });
  const movie = new FilmMovie(signal);
  /** @type {{reels?: Api.ShotReel[], shots?: Api.FilmShot[]}} */
  let loaded = {};
  /** @type {Map<string, Api.FilmShot>} */
  let rows = new Map();
  /** @type {import("./strip.js").Band[]} */
  let bands = [];
  let deleted = new Set();

  /**
   * The film plays before its states have arrived. Only a finished check shows that a shot was deleted.
   * @param {Api.ShotReel[]} reels
   * @param {Api.FilmShot[]} [shots]
   */
  function load(reels, shots) {
    loaded = { reels, shots };
    rows = new Map(shots?.map((shot) => [shot.status.shot, shot]));
    const start = { shot: place.query.get("shot") ?? "", frame: Number(place.query.get("frame") ?? Number.NaN) };
    if (shots && !shots.some((shot) => shot.is_checking)) {
      deleted = new Set(reels.map((reel) => reel.shot).filter((shot) => !rows.has(shot)));
    }
    theatre.load(new Sequence(reels.filter((reel) => rows.has(reel.shot) || !deleted.has(reel.shot))), start);
    bands = theatre.sequence.clips.map((clip) => bandOf(clip, rows.get(clip.shot.shot)));
  }

  function drawPlayer() {
    const { clip, frame, pictures } = theatre.show((clip, frame) => [{ url: clip.takeAt(frame)?.url(frame) ?? "" }]);
    theatre.keepInUrl((clip, frame) => ({ shot: clip.shot.shot, frame }));
    return theatre.draw({
      screen: drawScreen(theatre, clip, frame, pictures?.[0]),
      aspect: aspectOf(theatre.sequence),
      bands,
      caption: drawCaption(clip, frame, rows.get(clip.shot.shot)),
      hints: [[["↑", "↓"], "cuts"]],
    });
  }

  const title = () => `Play ${states?.value?.film.name ?? "the film"}`;
  return {
    title,
    draw() {
      const { reels, error } = readReels(states?.value?.shots);
      if (reels && (reels !== loaded.reels || states?.value?.shots !== loaded.shots)) load(reels, states?.value?.shots);
      const { clips, seconds } = theatre.sequence;
      if (clips.length === 0) {
        const none = "This machine has no shots of this film. Open the page of the machine that has submitted it.";
        return [h("h1", {}, title()), error ? callout("bad", error) : empty(reels ? none : "Loading…")];
      }
      const shots = clips.map((clip) => clip.shot.shot);
      // Such a shot has no reel, so a review movie would pass for the whole film.
      const lacking = (loaded.shots ?? []).filter((shot) => !shot.is_checking && shot.status.versions.length === 0);
      const isWhole = lacking.length === 0;
      const length = h("span.muted", {}, `${count(clips.length, "shot")}, ${duration(seconds)}`);
      return [
        h(
          "div.row.review-heading",
          {},
          h(
            "div.grow",
            {},
            h("h1", {}, title()),
            h("div.row.legend-of-strip", {}, length, drawLegend(loaded.shots ?? [])),
          ),
          h(
            "div.row",
            {},
            h("a.button.all-shots", { href: href("/film", { film }) }, "All shots"),
            isWhole && movie.drawButtons(shots),
          ),
        ),
        isWhole ? movie.drawFailure(shots) : drawLacking(lacking),
        drawPlayer(),
        isWhole && movie.drawDetails(shots),
      ];
    },
  };
}

const MAX_NAMED = 3;

/** @param {Api.FilmShot[]} shots */
function drawLacking(shots) {
  const names = shots.slice(0, MAX_NAMED).map(({ status }) => `${status.name} (${status.reason})`);
  if (shots.length > MAX_NAMED) names.push(count(shots.length - MAX_NAMED, "more shot"));
  const list = new Intl.ListFormat("en").format(names);
  return callout(
    "warn",
    `This is not the whole film, because it lacks ${list}. Update the film to make a review movie.`,
  );
}

/**
 * @param {Clip} clip
 * @param {Api.FilmShot} [row]
 * @returns {import("./strip.js").Band}
 */
function bandOf(clip, row) {
  const [tone, state] = SHOT_STATES[row ? shownState(row) : "checking"];
  const { name } = clip.shot;
  const title = [`${name}: ${state}`, row && reasonText(row)].filter(Boolean).join("\n");
  const gaps = gapsOf(clip.frames, (frame) => clip.takeAt(frame)?.has(frame) ?? false);
  return { seconds: clip.seconds, tone, label: name, title, gaps };
}

/**
 * Counts the shots in each state, which also explains the colours of the strip.
 * @param {Api.FilmShot[]} shots
 */
function drawLegend(shots) {
  const states = shots.map(shownState);
  return Object.entries(SHOT_STATES).map(([state, [tone, label]]) => {
    const { length } = states.filter((other) => other === state);
    return length > 0 && badge(tone, `${length} ${label.toLowerCase()}`);
  });
}

/**
 * The screen has the shape of the first shot, and keeps it at every cut.
 * @param {Sequence} sequence
 */
function aspectOf({ clips }) {
  const version = clips[0].takes.findLast((take) => take.version.width > 0)?.version;
  return version ? version.width / version.height : 16 / 9;
}

/**
 * @param {Theatre} theatre
 * @param {Clip} clip
 * @param {number} frame
 * @param {import("./buffer.js").Loaded} [picture]
 */
function drawScreen(theatre, clip, frame, picture) {
  const { name } = clip.shot;
  const absent = picture?.error || (clip.takeAt(frame)?.absence(frame) ?? "This shot has not started yet.");
  return h(
    "div.picture",
    { onclick: () => theatre.player.toggle(), ondblclick: () => theatre.toggleFullScreen() },
    picture?.src
      ? h("img", { src: picture.src, alt: `${name}, frame ${frame}`, draggable: "false", decoding: "sync" })
      : picture && h("div.slate", {}, h("strong", {}, name), h("p", {}, absent)),
  );
}

/**
 * @param {Clip} clip
 * @param {number} frame
 * @param {Api.FilmShot} [row]
 */
function drawCaption(clip, frame, row) {
  const { shot, name, versions } = clip.shot;
  const take = clip.takeAt(frame);
  const remarks = [
    take && !take.isCurrent && "not the current one",
    take?.version.has_lost_view && "approximate colours",
  ];
  const version = take && [shortVersionName(take.version), ...remarks].filter(Boolean).join(", ");
  return [
    h("a.clip.name", { href: href(`/shots/${shot}`) }, name),
    row && h("span", { title: reasonText(row) }, shotBadge(row)),
    h("span.muted.clip", {}, [`Frame ${frame}`, version].filter(Boolean).join(" · ")),
    versions.length > 1 && h("a.link", { href: href(`/shots/${shot}/compare`, { frame }) }, "Compare"),
  ];
}
