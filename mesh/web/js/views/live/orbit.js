/** A camera that orbits a point, like a turntable. */

/** @typedef {number[]} Vector */

const MAX_ELEVATION = Math.PI / 2 - 0.01;
/** How far the camera may move towards or away from its pivot, relative to where it started. */
const MAX_ZOOM = 1e4;

export class Orbit {
  #start;
  #worldUp;
  /** The camera's axes. It looks against `back`. */
  #right = [1, 0, 0];
  #up = [0, 1, 0];
  #back = [0, 0, 1];
  #pivot;
  #startDistance;
  #zoom = 1;

  /**
   * The pivot lies in the middle of the view, as deep as the centre of the scene.
   * @param {Api.LiveView} view
   * @param {Api.SceneOutline} outline
   */
  constructor(view, { low, high, up }) {
    const column = (/** @type {number} */ index) => [0, 4, 8].map((row) => view.matrix[row + index]);
    this.#start = view;
    this.#worldUp = up === "z" ? [0, 0, 1] : [0, 1, 0];
    [this.#right, this.#up, this.#back] = [0, 1, 2].map((index) => normalized(column(index)));
    const centre = low.map((value, axis) => (value + high[axis]) / 2);
    const depth = dot(moved(column(3), centre, -1), this.#back);
    const diagonal = Math.hypot(...moved(high, low, -1)) || 1;
    this.#startDistance = depth > diagonal / 1000 ? depth : diagonal / 4;
    this.#pivot = moved(column(3), this.#back, -this.#startDistance);
  }

  get #isPerspective() {
    return this.#start.projection === "perspective";
  }

  /**
   * Turns the scene to the right and towards the viewer, in radians.
   * @param {number} across
   * @param {number} down
   */
  turn(across, down) {
    const elevation = Math.atan2(dot(this.#back, this.#worldUp), dot(this.#up, this.#worldUp));
    const limit = Math.max(MAX_ELEVATION, Math.abs(elevation));
    this.#rotate(this.#right, elevation - Math.min(limit, Math.max(-limit, elevation + down)));
    this.#rotate(this.#worldUp, -across);
  }

  /**
   * Moves the scene to the right and down, in fractions of the picture's height.
   * @param {number} across
   * @param {number} down
   * @param {number} aspect
   */
  pan(across, down, aspect) {
    const height = 2 * this.#halfHeight(aspect) * this.#zoom * (this.#isPerspective ? this.#startDistance : 1);
    this.#pivot = moved(moved(this.#pivot, this.#right, -across * height), this.#up, down * height);
  }

  /** @param {number} factor How much larger things at the pivot become. */
  zoom(factor) {
    this.#zoom = Math.min(MAX_ZOOM, Math.max(1 / MAX_ZOOM, this.#zoom / factor));
  }

  /**
   * @param {number} width
   * @param {number} height
   * @returns {Api.LiveView}
   */
  view(width, height) {
    const start = this.#start;
    const [distanceScale, windowScale] = this.#isPerspective ? [this.#zoom, 1] : [1, this.#zoom];
    const eye = moved(this.#pivot, this.#back, this.#startDistance * distanceScale);
    const matrix = [0, 1, 2].flatMap((row) => [this.#right[row], this.#up[row], this.#back[row], eye[row]]);
    const halfHeight = this.#halfHeight(width / height) * windowScale;
    const retreat = this.#startDistance * (distanceScale - 1);
    return {
      ...start,
      width,
      height,
      matrix: /** @type {Api.LiveView["matrix"]} */ (matrix),
      half_width: (halfHeight * width) / height,
      half_height: halfHeight,
      shift_x: start.shift_x * windowScale,
      shift_y: start.shift_y * windowScale,
      clip_start: start.clip_start * Math.min(1, distanceScale),
      clip_end: start.clip_end + Math.max(0, retreat),
      focus_distance: start.focus_distance * distanceScale,
    };
  }

  /**
   * A picture of any shape shows at least what the first view did.
   * @param {number} aspect
   */
  #halfHeight(aspect) {
    return Math.max(this.#start.half_height, this.#start.half_width / aspect);
  }

  /**
   * Rodrigues' rotation formula.
   * @param {Vector} axis
   * @param {number} angle
   */
  #rotate(axis, angle) {
    const [cos, sin] = [Math.cos(angle), Math.sin(angle)];
    [this.#right, this.#up, this.#back] = [this.#right, this.#up, this.#back].map((vector) => {
      const along = dot(axis, vector) * (1 - cos);
      return normalized(
        cross(axis, vector).map((value, index) => vector[index] * cos + value * sin + axis[index] * along),
      );
    });
  }
}

/**
 * @param {Vector} point
 * @param {Vector} direction
 * @param {number} distance
 */
function moved(point, direction, distance) {
  return point.map((value, axis) => value + direction[axis] * distance);
}

/**
 * @param {Vector} a
 * @param {Vector} b
 */
function dot(a, b) {
  return a[0] * b[0] + a[1] * b[1] + a[2] * b[2];
}

/**
 * @param {Vector} a
 * @param {Vector} b
 */
function cross(a, b) {
  return [a[1] * b[2] - a[2] * b[1], a[2] * b[0] - a[0] * b[2], a[0] * b[1] - a[1] * b[0]];
}

/** @param {Vector} vector */
function normalized(vector) {
  const length = Math.hypot(...vector) || 1;
  return vector.map((value) => value / length);
}
