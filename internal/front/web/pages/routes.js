// Shows what one token of a node knows of the ring.

import { get, latestOnly } from "./api.js";
import { byId, code, fill, html, note, problem, svg, table } from "./dom.js";
import { hex } from "./format.js";
import { point, radius, turnOf } from "./geometry.js";
import { badge, colour } from "./nodes.js";

export const routeLayer = svg("g");
const token = /** @type {HTMLInputElement} */ (byId("token"));
const begin = latestOnly();
/** The node whose routes are shown, or "". */
let shown = "";
/** @type {Route[]} */
let routes = [];
/** The text that stands in for a route. */
let substitute = note();
let nextAt = 0;

/** @param {Route} route */
function describeRoute({ at, successors, fingers }) {
  /** @type {(kind: string) => (token: Token, i: number) => Child[]} */
  const row = (kind) => (token, i) =>
    [`${kind} ${i + 1}`, hex(token.at), badge(token.node), `${(100 * turnOf((token.at - at) >>> 0)).toFixed(2)} %`];
  return [
    html("p", {}, "The token of ", badge(shown), " at ", code(hex(at)), " knows these others:"),
    html("div", { class: "scroll", tabindex: 0 },
      table(["Entry", "Position", "Node", "#Ahead"], [...fingers.map(row("finger")), ...successors.map(row("successor"))])),
  ];
}

/** @param {Route} route */
function drawRoute({ at, successors, fingers }) {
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

function draw() {
  if (routes.length > 0) token.max = String(routes.length - 1); // an error keeps the choice
  const route = routes.at(token.valueAsNumber);
  byId("routes").hidden = !shown;
  byId("token-choice").hidden = !route;
  fill(routeLayer, ...(route ? drawRoute(route) : []));
  fill(byId("route"), ...(route ? describeRoute(route) : [substitute.cloneNode(true)]));
}

/**
 * Shows the routes of a node, and asks it again if that is due. The page's stream calls it every second.
 * @param {string} node its id, or "" for none
 */
export async function showRoutes(node) {
  if (node === shown && performance.now() < nextAt) return;
  const isLatest = begin();
  nextAt = Infinity;
  if (node !== shown) {
    [shown, routes, substitute] = [node, [], note("Asking the node…")];
    draw();
  }
  if (!node) return;
  const answer = await get("routes", { node }).then(
    (list) => ({ routes: list, substitute: note("This node has no place on the ring yet.") }),
    (error) => ({ routes: [], substitute: problem(error) }));
  if (!isLatest()) return;
  ({ routes, substitute } = answer);
  nextAt = performance.now() + 1000 * (2 + routes.length / 16); // a node with many tokens is asked less often
  draw();
}

token.addEventListener("input", draw);
