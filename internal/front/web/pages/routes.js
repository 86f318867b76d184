// Shows what one token of this node knows of the ring.

import { code, html, svg, table } from "./dom.js";
import { hex } from "./format.js";
import { point, radius, turnOf } from "./geometry.js";
import { badge, colour } from "./nodes.js";

/** @param {Route} route */
export function describeRoute({ at, successors, fingers }) {
  /** @type {(kind: string) => (token: Token, i: number) => Child[]} */
  const row = (kind) => (token, i) =>
    [`${kind} ${i + 1}`, hex(token.at), badge(token.node), `${(100 * turnOf((token.at - at) >>> 0)).toFixed(2)} %`];
  return [
    html("p", {}, "The token at ", code(hex(at)), " knows these others:"),
    html("div", { class: "scroll", tabindex: 0 },
      table(["Entry", "Position", "Node", "#Ahead"], [...fingers.map(row("finger")), ...successors.map(row("successor"))])),
  ];
}

/** @param {Route} route */
export function drawRoute({ at, successors, fingers }) {
  const from = point(turnOf(at), radius.inside - 4);
  /** @type {(token: Token, r: number) => SVGElement} */
  const mark = (token, r) => {
    const [cx, cy] = point(turnOf(token.at), r);
    return svg("circle", { cx, cy, r: 4.5, fill: colour(token.node) });
  };
  return [
    ...fingers.flatMap((finger) => {
      const to = point(turnOf(finger.at), radius.inside - 4);
      return [svg("path", { d: `M${from}Q${[0, 1].map((i) => (from[i] + to[i]) * 0.36)} ${to}`, class: "finger" }), mark(finger, radius.inside - 4)];
    }),
    ...successors.map((successor) => mark(successor, radius.tokens)),
    svg("circle", { cx: from[0], cy: from[1], r: 6, class: "tip" }),
  ];
}
