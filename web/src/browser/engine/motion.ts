/**
 * Dense optical flow of small pictures, after dense inverse search (Kroeger et al. 2016): patches are found in the
 * other picture by gradient descent, from coarse to fine, and each pixel takes the mean of the patches that hold it.
 */

const PATCH = 8;
const STRIDE = 4;
/** Offsets closer than this, in pixels, are the same starting point. */
const NEAR = 0.1;
/** Pixels that are repeated around a picture, so that a patch may leave it. */
const PAD = 16;
const STEPS = 10;
/** Shorter side, in pixels, of the coarsest picture, at least. */
const COARSEST = 20;
/** Pixels by which gradient descent may move a patch from where it started. */
const FARTHEST = 8;

/** A picture with its border repeated, and its gradients. */
interface Level {
  width: number;
  height: number;
  /** Pixels from one row to the next. */
  row: number;
  pixels: Float32Array;
  across: Float32Array;
  down: Float32Array;
}

/** A grey picture at several sizes, the finest first. */
export type Pyramid = Level[];

/** Offsets of each pixel to its place in the other picture. */
export interface Flow {
  width: number;
  height: number;
  u: Float32Array;
  v: Float32Array;
}

/** @param grey values of 0 to 255, row by row */
export function pyramid(grey: Float32Array, width: number, height: number): Pyramid {
  const levels = [level(grey, width, height)];
  while (Math.min(width, height) >= 2 * COARSEST) {
    [grey, width, height] = halved(grey, width, height);
    levels.push(level(grey, width, height));
  }
  return levels;
}

/** Where each pixel of `one` lies in `other`. */
export function flowBetween(one: Pyramid, other: Pyramid): Flow {
  let flow: Flow | null = null;
  for (let at = one.length - 1; at >= 0; at--) flow = refined(one[at], other[at], flow);
  return flow!;
}

function level(grey: Float32Array, width: number, height: number): Level {
  const row = width + 2 * PAD,
    rows = height + 2 * PAD;
  const pixels = new Float32Array(row * rows);
  for (let y = 0; y < rows; y++) {
    const from = width * clamp(y - PAD, 0, height - 1),
      to = row * y;
    pixels.fill(grey[from], to, to + PAD);
    pixels.set(grey.subarray(from, from + width), to + PAD);
    pixels.fill(grey[from + width - 1], to + PAD + width, to + row);
  }
  const across = new Float32Array(row * rows),
    down = new Float32Array(row * rows);
  for (let at = row; at < row * (rows - 1); at++) {
    across[at] = (pixels[at + 1] - pixels[at - 1]) / 2;
    down[at] = (pixels[at + row] - pixels[at - row]) / 2;
  }
  return { width, height, row, pixels, across, down };
}

function halved(grey: Float32Array, width: number, height: number): [Float32Array, number, number] {
  const columns = width >> 1,
    rows = height >> 1,
    half = new Float32Array(columns * rows);
  for (let y = 0; y < rows; y++)
    for (let x = 0; x < columns; x++) {
      const at = 2 * y * width + 2 * x;
      half[y * columns + x] = (grey[at] + grey[at + 1] + grey[at + width] + grey[at + width + 1]) / 4;
    }
  return [half, columns, rows];
}

function refined(one: Level, other: Level, coarse: Flow | null): Flow {
  const { width, height } = one;
  const across = Math.max(1, Math.ceil((width - PATCH) / STRIDE) + 1);
  const down = Math.max(1, Math.ceil((height - PATCH) / STRIDE) + 1);
  const foundU = new Float32Array(across * down),
    foundV = new Float32Array(across * down);
  const [u, v, weights] = [0, 0, 0].map(() => new Float32Array(width * height));
  const patch = new Patch(one, other);
  for (let j = 0, index = 0; j < down; j++)
    for (let i = 0; i < across; i++, index++) {
      const x = clamp(i * STRIDE, 0, Math.max(0, width - PATCH)),
        y = clamp(j * STRIDE, 0, Math.max(0, height - PATCH));
      patch.begin(x, y);
      if (coarse) {
        const at =
          clamp((y + PATCH / 2) >> 1, 0, coarse.height - 1) * coarse.width +
          clamp((x + PATCH / 2) >> 1, 0, coarse.width - 1);
        patch.guess(2 * coarse.u[at], 2 * coarse.v[at]);
      }
      if (i) patch.guess(foundU[index - 1], foundV[index - 1]);
      if (j) patch.guess(foundU[index - across], foundV[index - across]);
      patch.descend();
      foundU[index] = patch.u;
      foundV[index] = patch.v;
      for (let b = 0; b < PATCH && y + b < height; b++)
        for (let a = 0, at = (y + b) * width + x; a < PATCH && x + a < width; a++, at++) {
          const weight = 1 / Math.max(1, Math.abs(patch.residue[b * PATCH + a] - patch.mean));
          u[at] += weight * patch.u;
          v[at] += weight * patch.v;
          weights[at] += weight;
        }
    }
  for (let at = 0; at < width * height; at++) {
    u[at] /= weights[at];
    v[at] /= weights[at];
  }
  return { width, height, u, v };
}

/** The search for one patch after another. Its fields describe the best offset so far. */
class Patch {
  u = 0;
  v = 0;
  /** Difference of each pixel from its place in the other picture, and the mean of those. */
  residue = new Float32Array(PATCH * PATCH);
  mean = 0;
  /** Variance of `residue`. */
  private error = Infinity;
  private spare = new Float32Array(PATCH * PATCH);
  private x = 0;
  private y = 0;
  private readonly one: Level;
  private readonly other: Level;

  constructor(one: Level, other: Level) {
    [this.one, this.other] = [one, other];
  }

  begin(x: number, y: number): void {
    this.x = x;
    this.y = y;
    this.error = Infinity;
    this.attempt(0, 0);
  }

  /** Try a starting point, unless gradient descent would get there anyway. */
  guess(u: number, v: number): void {
    if (Math.abs(u - this.u) + Math.abs(v - this.v) > NEAR) this.attempt(u, v);
  }

  /** Gauss–Newton with the patch's own gradients, for as long as the error falls. */
  descend(): void {
    const { row, across, down } = this.one,
      first = (this.y + PAD) * row + this.x + PAD,
      count = PATCH * PATCH;
    let xx = 0,
      xy = 0,
      yy = 0,
      sumX = 0,
      sumY = 0;
    for (let j = 0; j < PATCH; j++)
      for (let i = 0, at = first + j * row; i < PATCH; i++, at++) {
        const slopeX = across[at],
          slopeY = down[at];
        xx += slopeX * slopeX;
        xy += slopeX * slopeY;
        yy += slopeY * slopeY;
        sumX += slopeX;
        sumY += slopeY;
      }
    xx += 1e-2 * count - (sumX * sumX) / count;
    yy += 1e-2 * count - (sumY * sumY) / count;
    xy -= (sumX * sumY) / count;
    const determinant = xx * yy - xy * xy,
      startU = this.u,
      startV = this.v;
    for (let step = 0; step < STEPS && determinant > 0; step++) {
      const { residue } = this;
      let alongX = -this.mean * sumX,
        alongY = -this.mean * sumY;
      for (let j = 0, k = 0; j < PATCH; j++)
        for (let i = 0, at = first + j * row; i < PATCH; i++, at++, k++) {
          alongX += across[at] * residue[k];
          alongY += down[at] * residue[k];
        }
      const moveU = (yy * alongX - xy * alongY) / determinant,
        moveV = (xx * alongY - xy * alongX) / determinant;
      const u = this.u - moveU,
        v = this.v - moveV,
        far = Math.abs(u - startU) > FARTHEST || Math.abs(v - startV) > FARTHEST;
      if (far || moveU * moveU + moveV * moveV < 4e-4 || !this.attempt(u, v)) return;
    }
  }

  /** Take an offset if its error is the smallest so far. */
  private attempt(u: number, v: number): boolean {
    const { x, y, spare } = this,
      { width, height, row, pixels: here } = this.one,
      there = this.other.pixels;
    const wide = clamp(x + u, -PAD, width + PAD - PATCH - 2) + PAD,
      tall = clamp(y + v, -PAD, height + PAD - PATCH - 2) + PAD;
    const left = wide | 0,
      top = tall | 0,
      right = wide - left,
      below = tall - top;
    let sum = 0,
      squares = 0;
    for (let j = 0, k = 0; j < PATCH; j++) {
      let to = (top + j) * row + left,
        from = (y + PAD + j) * row + x + PAD;
      let near = there[to] + below * (there[to + row] - there[to]);
      for (let i = 0; i < PATCH; i++, k++, from++) {
        const upper = there[++to],
          far = upper + below * (there[to + row] - upper);
        const difference = near + right * (far - near) - here[from];
        near = far;
        spare[k] = difference;
        sum += difference;
        squares += difference * difference;
      }
    }
    const mean = sum / (PATCH * PATCH),
      error = squares / (PATCH * PATCH) - mean * mean;
    if (!(error < this.error)) return false;
    this.u = u;
    this.v = v;
    this.mean = mean;
    this.error = error;
    this.spare = this.residue;
    this.residue = spare;
    return true;
  }
}

function clamp(value: number, least: number, most: number): number {
  return value < least ? least : value > most ? most : value;
}
