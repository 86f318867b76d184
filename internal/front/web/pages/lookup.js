// Shows the way of a lookup, as a list and as arrows.

import { code, html, note, svg } from "./dom.js";
import { duration } from "./format.js";
import { band, curve, discs, point, radius, slots } from "./geometry.js";
import { badge, short } from "./nodes.js";
import { state } from "./stream.js";

/**
 * Returns the messages of a lookup. This node asks each hop of an iterative one; each hop of a recursive one asks the next.
 * @param {Lookup} lookup
 */
function steps({ path, mode }) {
  return path.map((hop, i) => ({ from: mode === "recursive" && i > 0 ? short(path[i - 1].id) : state.self, to: short(hop.id), micros: hop.rtt_us }));
}

/**
 * Lets an element appear after those of earlier steps.
 * @template {HTMLElement | SVGElement} T
 * @param {number} step
 * @param {T} element
 */
function inTurn(step, element) {
  element.classList.add("appears");
  element.style.setProperty("--step", String(step));
  return element;
}

/**
 * @param {Lookup} lookup
 * @param {string} db
 */
export function describeLookup(lookup, db) {
  const all = steps(lookup);
  const followers = lookup.replicas.filter((r) => r.id !== lookup.leader?.id);
  return [
    html("p", {}, code(lookup.key || '""'), ` of database ${db} has slot ${lookup.slot}, in tablet ${lookup.tablet}.`),
    all.length === 0 ? note("This node knows the owner of that position, and has asked no other.") : html("ol", {}, ...all.map(({ from, to, micros }, i) =>
      inTurn(i, html("li", {}, badge(from), " asks ", badge(to), micros > 0 && html("span", { class: "quiet" }, ` ${duration(micros / 1000)}`))))),
    inTurn(all.length, html("p", {}, ...(lookup.leader ? ["Leader: ", badge(lookup.leader.id)] : ["The tablet has no leader"]),
      followers.length > 0 && html("br"), followers.length > 0 && "Followers: ", html("span", { class: "badges" }, ...followers.map((r) => badge(r.id))))),
  ];
}

/** @param {Lookup} lookup */
export function drawLookup(lookup) {
  const { places, size } = discs();
  const all = steps(lookup);
  const arrows = all.map(({ from, to }, i) => {
    const [a, b] = [places.get(from), places.get(to)];
    if (!a || !b || from === to) return null;
    const { path, middle } = curve(a, b, [size + 4, size + 8]);
    const answers = lookup.mode === "iterative" || i === all.length - 1;
    return inTurn(i, svg("g", {}, svg("path", { d: path, class: "hop", "marker-end": "url(#tip)" }),
      answers && to !== state.self && svg("path", { d: curve(b, places.get(state.self) ?? a, [size + 4, size + 4]).path, class: "hop answer" }),
      svg("circle", { cx: middle[0], cy: middle[1], r: 11, class: "tip" }),
      svg("text", { x: middle[0], y: middle[1] + 5, class: "step" }, String(i + 1))));
  });
  const leader = places.get(short(lookup.leader?.id ?? ""));
  const [from, to] = [34, 8].map((gap) => point((lookup.slot + 0.5) / slots, radius.inside - gap));
  return [
    svg("marker", { id: "tip", viewBox: "0 0 10 10", refX: 6, refY: 5, markerWidth: 5, markerHeight: 5, orient: "auto" },
      svg("path", { d: "M0 0L10 5L0 10z", class: "tip" })),
    ...arrows,
    inTurn(all.length, svg("g", {}, svg("path", { d: band(lookup.slots, radius.leaders + 2, radius.inside), class: "found" }),
      svg("path", { d: `M${from}L${to}`, class: "hop", "marker-end": "url(#tip)" }),
      leader && svg("circle", { cx: leader[0], cy: leader[1], r: size * 1.35, class: "found" }))),
  ];
}
