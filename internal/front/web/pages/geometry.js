// Places on the drawing of the ring. A turn is a fraction of the circle, clockwise from the top.

import { members } from "./nodes.js";

/** @typedef {[number, number]} Point */

export const slots = 16384;
/** The radii of the drawing, from the outside. */
export const radius = { tokens: 314, leaders: 300, followers: 274, inside: 246, nodes: 150 };

/** @param {number} position in 32 bits */
export const turnOf = (position) => position / 2 ** 32;

/** @type {(turn: number, r: number) => Point} */
export const point = (turn, r) => [r * Math.sin(2 * Math.PI * turn), -r * Math.cos(2 * Math.PI * turn)];

/** @type {(x: number, y: number) => number} */
export const slotAt = (x, y) => Math.floor(((Math.atan2(x, -y) / (2 * Math.PI) + 1) % 1) * slots);

/**
 * Returns the path of a part of a band.
 * @param {[number, number]} range the first and the last slot
 * @param {number} outerRadius
 * @param {number} innerRadius
 */
export function band([first, last], outerRadius, innerRadius) {
  const [startAngle, endAngle] = [first, last + 1].map((slot) => (2 * Math.PI * slot) / slots);
  return d3.arc()({ startAngle, endAngle, outerRadius, innerRadius, padAngle: last - first >= 63 ? 0.004 : 0 }) ?? "";
}

/** Returns the places of the nodes' discs, and their size. A node has many tokens, so its disc lies inside the ring, beside its zone. */
export function discs() {
  const all = members();
  const r = all.length > 16 ? radius.inside - 24 : radius.nodes;
  return { size: Math.min(20, (2.4 * r) / all.length), places: new Map(all.map((m, i) => [m.id, point(i / all.length, r)])) };
}

/**
 * Returns the path of a curve that bends to its right, and its middle. It leaves a gap at both ends.
 * @param {Point} from
 * @param {Point} to
 * @param {[number, number]} gaps
 */
export function curve(from, to, gaps) {
  /** @type {Point} */
  const bend = [(from[0] + to[0]) / 2 - (to[1] - from[1]) / 7, (from[1] + to[1]) / 2 + (to[0] - from[0]) / 7];
  const ends = [from, to].map(([x, y], i) => {
    const part = gaps[i] / (Math.hypot(bend[0] - x, bend[1] - y) || 1);
    return [x + (bend[0] - x) * part, y + (bend[1] - y) * part];
  });
  return { path: `M${ends[0]}Q${bend} ${ends[1]}`, middle: [0, 1].map((i) => (from[i] + to[i] + 2 * bend[i]) / 4) };
}
