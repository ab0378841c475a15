/** Uploads a scene or a zipped project, and submits it. */

import { checkField, choiceField, nameFields, textField, textOf, words } from "../actions/fields.js";
import { ApiError, post } from "../lib/api.js";
import { h, redraw } from "../lib/dom.js";
import { bytes, count, percent } from "../lib/format.js";
import { FormRequest, formPage } from "../lib/forms.js";
import { icon } from "../lib/icons.js";
import { notify } from "../lib/notices.js";
import { href } from "../lib/router.js";
import { callout, card, progress } from "../lib/widgets.js";
import { may, session } from "../session.js";
import { discardProject, uploadProject } from "../upload.js";

const TITLE = "Submit a job";
const EXTENSIONS = [".blend", ".glb", ".gltf", ".zip"];
const MISSING = "Render without missing files";
const SCRIPTS = "Run the scripts in the file";

/** @param {AbortSignal} signal */
export function open(signal) {
  return new SubmitView(signal);
}

class SubmitView {
  /** @type {{file: File, fraction: number, stop: AbortController, project?: Api.UploadedProject} | undefined} */
  #upload;
  #uploading = new FormRequest();
  #submitting = new FormRequest();
  /** @type {Api.ProjectJob[]} */
  #jobs = [];
  #dragging = false;

  /** @param {AbortSignal} signal */
  constructor(signal) {
    signal.addEventListener("abort", () => this.#clear());
    addEventListener("pagehide", () => this.#clear(), { signal });
    if (!may("artist")) return;
    // The whole window takes the file, because a browser would open one that is dropped beside the drop zone.
    for (const type of /** @type {const} */ (["dragover", "dragleave", "drop"])) {
      addEventListener(type, (event) => this.#drag(event), { signal });
    }
  }

  title() {
    return TITLE;
  }

  /** @param {DragEvent} event */
  #drag(event) {
    const data = event.dataTransfer;
    if (!data?.types.includes("Files")) return;
    event.preventDefault();
    this.#dragging = event.type === "dragover";
    if (event.type === "drop") this.#choose([...data.files]);
    redraw();
  }

  #clear() {
    this.#upload?.stop.abort();
    if (this.#upload?.project && !this.#submitting.busy) discardProject(this.#upload.project);
    this.#upload = undefined;
    this.#uploading = new FormRequest();
    this.#submitting = new FormRequest();
  }

  /** @param {File[]} files */
  #choose(files) {
    if (files.length === 0) return;
    this.#clear();
    return this.#uploading.run(async () => {
      const upload = { file: onlyScene(files), fraction: 0, stop: new AbortController() };
      this.#upload = upload;
      /** @param {number} fraction */
      function onprogress(fraction) {
        upload.fraction = fraction;
        redraw();
      }
      try {
        const project = await uploadProject(upload.file, onprogress, upload.stop.signal);
        if (project?.scenes.length === 0) {
          discardProject(project);
          throw new ApiError(`${upload.file.name} contains no .blend, .glb or .gltf file.`, 400);
        }
        Object.assign(upload, { project });
      } catch (error) {
        if (this.#upload === upload) this.#upload = undefined;
        throw error;
      }
    });
  }

  /**
   * @param {Api.UploadedProject} project
   * @param {FormData} form
   */
  async #submit(project, form) {
    const keep = project.scenes.length > 1;
    const name = this.#upload?.file.name;
    // Checking a scene takes a while, during which the user may open another view or drop another file.
    const isShown = () => this.#upload?.project === project;
    /** @type {Api.ProjectJob} */
    let job;
    try {
      job = await post(`projects/${project.id}/jobs`, { ...jobRequest(form), keep });
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      error.message = inWordsOfTheForm(error.message);
      if (isShown()) throw error;
      notify("bad", `${name} was not submitted. ${error.message}`);
      return discardProject(project);
    }
    this.#jobs.unshift(job);
    if (isShown()) {
      if (!keep) this.#upload = undefined;
      return scrollTo(0, 0);
    }
    notify("good", submittedText(job.status));
    for (const note of job.notes) notify("bad", `${job.status.name}: ${note}`);
    if (keep) discardProject(project);
  }

  draw() {
    if (!may("artist")) {
      return formPage(TITLE, callout("idle", "Your login cannot submit jobs. Ask for a link with the role artist."));
    }
    return formPage(
      TITLE,
      h("div.announced.stack", { key: "jobs", role: "status" }, this.#jobs.map(drawSubmitted)),
      this.#uploading.drawError(),
      this.#upload ? [this.#drawFile(), this.#drawOptions()] : this.#drawDropZone(),
    );
  }

  #drawDropZone() {
    /** @param {{currentTarget: HTMLInputElement}} event */
    const onchange = ({ currentTarget: input }) => {
      const files = [...(input.files ?? [])];
      input.value = "";
      return this.#choose(files);
    };
    return h(
      "label.drop-zone",
      { class: this.#dragging ? "dragging" : "" },
      icon("upload"),
      h("strong", {}, "Drop a packed .blend, a .glb or a zip of a project"),
      h("span.button.primary", {}, "Choose a file"),
      h(
        "span.muted",
        {},
        `Up to ${bytes(session.max_upload)}. To pack a .blend, use File > External Data > Pack Resources.`,
      ),
      h("input.unseen", { type: "file", accept: EXTENSIONS.join(","), onchange }),
    );
  }

  #drawFile() {
    if (!this.#upload) return null;
    const { file, fraction, project } = this.#upload;
    let state = fraction < 1 ? `Uploading ${bytes(file.size)}: ${percent(fraction)}` : "Unpacking…";
    if (project) state = `Uploaded: ${count(project.files, "file")}, ${bytes(project.size)}`;
    return h(
      "section.card.stack",
      { key: "file", "aria-label": "Upload" },
      h(
        "div.row",
        {},
        h("div.grow", {}, h("h2.text", {}, file.name), h("p.muted", {}, state)),
        h("button", { disabled: this.#submitting.busy, onclick: () => this.#clear() }, project ? "Remove" : "Cancel"),
      ),
      !project && progress("Upload", ["busy", fraction]),
    );
  }

  /** The options can be filled in while the file is still on its way. */
  #drawOptions() {
    const project = this.#upload?.project;
    const { busy } = this.#submitting;
    const scenes = (project?.scenes ?? []).map((path) => /** @type {[string, string]} */ ([path, path]));
    const form = h(
      "form.stack",
      { onsubmit: project && this.#submitting.handler((values) => this.#submit(project, values)) },
      scenes.length > 1 && h("div", { key: "scene" }, choiceField("scene", "Scene file", scenes)),
      h("p.muted", {}, "Leave a field empty to use what the file specifies."),
      h("div.fields", { key: "fields" }, drawFields()),
      checkField("paused", "Start paused"),
      checkField("missing", MISSING),
      session.allowed.includes("scripts") && checkField("scripts", SCRIPTS),
      this.#submitting.drawError(),
      h(
        "div.row",
        { key: "submit" },
        h("button.primary", { disabled: !project }, "Submit job"),
        h("span.muted", { role: "status" }, busy && "Checking the scene…"),
      ),
    );
    return card("Options", form);
  }
}

/** @param {File[]} files */
function onlyScene(files) {
  const [file] = files;
  if (files.length > 1) throw new ApiError("Drop one file. If the scene needs several, zip its folder first.", 400);
  if (EXTENSIONS.some((extension) => file.name.toLowerCase().endsWith(extension))) return file;
  throw new ApiError(`${file.name} is not a .blend, .glb, .gltf or .zip file. If it is a folder, zip it first.`, 400);
}

function drawFields() {
  return [
    textField("name", "Job name", "Frames are named after it.", "", { maxlength: 100 }),
    textField("frames", "Frames", "Such as 1-240, 1-240x2 or 1,5,9."),
    textField("resolution", "Resolution", "Such as 1920x1080.", "", { pattern: "\\s*\\d+\\s*[xX×]\\s*\\d+\\s*" }),
    textField("samples", "Samples", "For each pixel.", "", { type: "number", min: 1 }),
    textField("camera", "Camera", "Its name in the scene."),
    textField("inner", "Scene", "If the file has several."),
    textField("priority", "Priority", "Higher gets more machines.", "1", { type: "number", min: 1, required: true }),
    textField("tags", "Machine tags", "Such as gpu, fast."),
  ];
}

/** @param {FormData} form */
function jobRequest(form) {
  /** @param {string} name */
  const given = (name) => textOf(form, name) || undefined;
  const { label, shared } = session.link;
  return {
    scene: form.get("scene") ?? undefined,
    name: given("name"),
    frames: given("frames"),
    resolution: given("resolution")?.split(/[xX×]/).map(Number),
    options: {
      samples: given("samples") && Number(given("samples")),
      camera: given("camera"),
      scene: given("inner"),
      allow_scripts: form.has("scripts") || undefined,
    },
    terms: { priority: Number(given("priority")), tags: words(textOf(form, "tags")), paused: form.has("paused") },
    allow_missing: form.has("missing"),
    submitter: shared ? `${[...label.replaceAll("@", " ")].slice(0, 16).join("") || "web"}@${session.node_name}` : "",
  };
}

/**
 * The node's messages name the flags of `mesh submit`.
 * @param {string} message
 */
function inWordsOfTheForm(message) {
  const forbidden = 'The owner of this node has not allowed "scripts" under [web] in mesh.toml, so use the add-on.';
  const scripts = session.allowed.includes("scripts") ? `Tick “${SCRIPTS}” to allow it.` : forbidden;
  return nameFields(message, { name: "Job name", frames: "Frames", camera: "Camera", scene: "Scene" })
    .replace("Allow it for this job with --allow-scripts.", scripts)
    .replaceAll("use --allow-missing", `tick “${MISSING}”`);
}

/** @param {Api.JobStatus} status */
function submittedText(status) {
  return `Submitted ${status.name} with ${count(status.frames_total, "frame")}.`;
}

/** @param {Api.ProjectJob} job */
function drawSubmitted({ status, notes }) {
  return h(
    "div.stack",
    { key: status.job },
    callout(
      "good",
      h(
        "div.row",
        {},
        h("span.grow", {}, submittedText(status)),
        h("a.button", { href: href(`/jobs/${status.job}`) }, "Open the job"),
      ),
    ),
    notes.map((note) => callout("warn", `Note: ${note}`)),
  );
}
