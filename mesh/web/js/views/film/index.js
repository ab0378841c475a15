/** The Film view: whether a film is up to date and when it will be, with a row for each shot. */

import { showFailure } from "../../actions/bar.js";
import { canPreview, canUpdate, download, hasFrames, updateButton, updateShots } from "../../actions/shots.js";
import { farm } from "../../farm.js";
import { mainFilm } from "../../films.js";
import { get, url } from "../../lib/api.js";
import { ChunkedList } from "../../lib/chunked.js";
import { h } from "../../lib/dom.js";
import { count, moment, number } from "../../lib/format.js";
import { icon } from "../../lib/icons.js";
import { Resource } from "../../lib/resource.js";
import { href, place, replace, setQuery } from "../../lib/router.js";
import { callout, empty } from "../../lib/widgets.js";
import { drawProblem, isTrouble } from "../../problems.js";
import { may, session } from "../../session.js";
import { drawObstacles, SHOT_STATES, shownState } from "../../shot_status.js";
import { followFilm } from "./follow.js";
import { drawStrip, headline } from "./headline.js";
import { drawRow } from "./row.js";

const ROW_HEIGHT = 97;
/** A shorter film is taken in at a glance, and needs no filters. */
const MIN_FILTERED = 9;
const LIST_SECONDS = 10;
const LIST_INTERVAL_MS = 3000;

/**
 * @param {AbortSignal} signal
 * @returns {import("../../lib/router.js").View}
 */
export function open(signal) {
  /** @type {Resource<Api.FilmList>} */
  const films = new Resource(() => get("films", { wait: LIST_SECONDS }, signal), signal, LIST_INTERVAL_MS);
  const rows = new ChunkedList(ROW_HEIGHT, signal);
  /** @type {{id: string, film: ReturnType<typeof followFilm>, leave: AbortController} | undefined} */
  let followed;
  signal.addEventListener("abort", () => followed?.leave.abort());

  /** @param {string} id */
  function follow(id) {
    if (followed?.id !== id) {
      followed?.leave.abort();
      const leave = new AbortController();
      followed = { id, film: followFilm(id, leave.signal), leave };
    }
    return followed.film;
  }

  /** The film stays in the address, so that the view does not change when somebody submits another. */
  function chosenFilm() {
    const listed = films.value?.films ?? [];
    const id = place.query.get("film") ?? (mainFilm(listed) ?? listed[0])?.film;
    if (id && !place.query.has("film") && place.path === "/film") setQuery({ film: id });
    return id;
  }

  const asked = place.query.get("film");
  if (asked) follow(asked); // the farm's first report need not have arrived

  return {
    title: () => followed?.film.value?.film.name ?? "Film",
    draw() {
      const listed = films.read(`${farm.jobs.length} ${farm.jobs[0]?.job}`);
      const id = chosenFilm();
      if (!id) return listed ? drawNoFilm(listed) : drawLoading(films.error);
      const film = follow(id);
      if (film.error?.status === 404) return drawUnknown();
      if (!film.value) return drawLoading(film.error?.message);
      const { shots } = film.value;
      const refresh = () => film.refresh();
      const shown = filtered(shots);
      return [
        drawHeader(film.value, listed, refresh),
        film.error && !farm.staleSince && callout("bad", film.error.message),
        farm.problems.filter(holdsUpFilms).map((problem) => drawProblem(problem)),
        film.value.film.is_gone && callout("warn", goneText(film.value.film)),
        drawObstacles(shots),
        shots.length >= MIN_FILTERED && drawFilters(shots),
        h(
          "section.card.shot-list",
          { key: id, "aria-label": "Shots" },
          rows.draw(shown, (shot) => drawRow(shot, refresh)),
          shown.length === 0 && empty("No shot matches."),
        ),
        listed && listed.kept_by.length > 0 && h("p.muted", {}, keptElsewhere(listed.kept_by)),
      ];
    },
  };
}

/** @param {Api.FilmSummary} film */
function goneText({ name }) {
  return (
    `${name} was renamed, moved or deleted, so these are its shots as they were last submitted. ` +
    "If it has another name or place now, submit it from there with --update."
  );
}

/** @param {Api.Problem} problem */
function holdsUpFilms(problem) {
  return isTrouble(problem) && ["drive", "watched-folder"].includes(problem.subject.kind);
}

/**
 * @param {import("./follow.js").Film} film
 * @param {Api.FilmList | undefined} listed
 * @param {() => void} refresh
 */
function drawHeader({ film, shots }, listed, refresh) {
  const due = shots.filter(canUpdate);
  const isStale = (/** @type {Api.FilmShot} */ shot) => shownState(shot) === "stale";
  const label = `Update ${count(due.length, due.every(isStale) ? "stale shot" : "shot")}`;
  const update = () => updateShots(due).then(refresh, showFailure);
  const canPlay = shots.some((shot) => hasFrames(shot.status));
  const query = { film: film.film };
  return h(
    "div.stack.film-header",
    {},
    h(
      "div.row",
      {},
      h("div.film-title", {}, drawChooser(film, listed?.films ?? []), h("h1", {}, headline(shots))),
      h(
        "div.row.film-actions",
        {},
        canPlay && h("a.button", { key: "play", href: href("/play", query) }, icon("play"), "Play"),
        canPlay &&
          h(
            "a.button",
            { key: "zip", href: url(`films/${film.film}/frames.zip`), download: true, onclick: download },
            icon("download"),
            "Download",
          ),
        shots.some(canPreview) &&
          h("a.button", { key: "preview", href: href("/preview", query) }, icon("eye"), "Preview"),
        due.length > 0 && updateButton(label, update, { class: "primary" }),
      ),
    ),
    drawStrip(shots),
  );
}

/**
 * @param {Api.FilmSummary} film
 * @param {Api.FilmSummary[]} films
 */
function drawChooser(film, films) {
  const nameOf = (/** @type {Api.FilmSummary} */ one) => (one.has_job_file ? one.name : `Shots in ${one.name}`);
  if (!films.some((other) => other.film !== film.film)) return h("p.muted.text", {}, nameOf(film));
  /** @param {{target: HTMLSelectElement}} event */
  const onchange = (event) => replace("/film", { film: event.target.value });
  // The list may be older than the comparison that has found a shot cut from the job file.
  const listed = films.map((other) => (other.film === film.film ? film : other));
  const all = listed.includes(film) ? listed : [film, ...listed];
  // Visitors may not learn a film's folder, so the time tells equal names apart.
  const label = (/** @type {Api.FilmSummary} */ one) => {
    const hasNamesake = all.some((other) => other !== one && nameOf(other) === nameOf(one));
    const time = hasNamesake && one.submitted_ms > 0 && `submitted ${moment(one.submitted_ms)}`;
    return `${nameOf(one)} (${[count(one.shots, "shot"), time, one.is_gone && "file is gone"].filter(Boolean).join(", ")})`;
  };
  return h(
    "select",
    { "aria-label": "Film", value: film.film, onchange },
    all.map((one) => h("option", { key: one.film, value: one.film }, label(one))),
  );
}

/** @param {Api.FilmShot[]} shots */
function filtered(shots) {
  const [state, text] = [place.query.get("show"), place.query.get("find")?.toLowerCase() ?? ""];
  const matches = (/** @type {Api.FilmShot} */ shot) =>
    (!state || shownState(shot) === state) && `${shot.status.name}\n${shot.status.reason}`.toLowerCase().includes(text);
  return shots.length < MIN_FILTERED ? shots : shots.filter(matches);
}

/** @param {Api.FilmShot[]} shots */
function drawFilters(shots) {
  const chosen = place.query.get("show") ?? "";
  /** @type {(state: string, label: string, amount: number) => import("../../lib/dom.js").Child} */
  const button = (state, label, amount) =>
    (amount > 0 || state === chosen) &&
    h(
      "button",
      { key: label, "aria-pressed": state === chosen, onclick: () => setQuery({ show: state }) },
      `${label} `,
      h("span.muted", {}, number(amount)),
    );
  const states = shots.map(shownState);
  /** @param {{target: HTMLInputElement}} event */
  const oninput = (event) => setQuery({ find: event.target.value });
  const search = { type: "search", placeholder: "Name or reason", "aria-label": "Find shots", oninput };
  return h(
    "div.row.film-filters",
    { key: "filters" },
    h(
      "div.row.grow",
      { role: "group", "aria-label": "Shots to show" },
      button("", "All", shots.length),
      Object.entries(SHOT_STATES).map(([state, [, label]]) =>
        button(state, label, states.filter((other) => other === state).length),
      ),
    ),
    h("input", { ...search, value: place.query.get("find") ?? "" }),
  );
}

/** @param {string[]} machines */
function keptElsewhere(machines) {
  const names = new Intl.ListFormat("en").format(machines);
  return `The shots that ${names} ${machines.length === 1 ? "has" : "have"} submitted are on the web page there.`;
}

/** @param {Api.FilmList} listed */
function drawNoFilm({ kept_by: machines }) {
  const jobs = h("a.button", { href: href("/jobs") }, "Show the jobs");
  if (machines.length > 0) {
    const names = new Intl.ListFormat("en").format(machines);
    return [
      h("h1", {}, machines.length === 1 ? `${names} keeps the film` : `${names} keep the films`),
      h(
        "div.card.empty",
        {},
        icon("film"),
        h("p", {}, "Only the machine that has submitted a film can compare its shots with their files."),
        h("p", {}, `Open the web page of ${machines.length === 1 ? names : "that machine"} to see and update them.`),
        jobs,
      ),
    ];
  }
  return [
    h("h1", {}, `${session.node_name} keeps no film`),
    h(
      "div.card.empty",
      {},
      icon("film"),
      h("p", {}, "Shots appear here once this machine has rendered them into a folder, from Blender or with:"),
      h("pre.command", {}, "mesh submit film.toml --update"),
      may("artist") && h("p", {}, "Scenes that you upload here are listed as jobs."),
    ),
  ];
}

/** @param {string | undefined} error */
function drawLoading(error) {
  return error ? [h("h1", {}, "Film"), callout("bad", error)] : empty("Loading…");
}

function drawUnknown() {
  return [
    h("h1", {}, "This film is not on this machine"),
    h("p", {}, "It was moved or deleted, or another job file has submitted all its shots since."),
    h(
      "p",
      {},
      "To bring it back, submit its job file with --update. ",
      h("a", { href: href("/film") }, "Show the other films"),
    ),
  ];
}
