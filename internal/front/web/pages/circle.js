// Draws the ring: the tokens outside, then a band for the leaders of the tablets, one for their followers, and the nodes.

import { svg } from "./dom.js";
import { band, discs, point, radius, slots, turnOf } from "./geometry.js";
import { colour, isGone, markOf, members } from "./nodes.js";
import { state } from "./stream.js";

/** More tablets than this are narrower than a pixel, so one of them stands for its neighbours. */
const maxArcs = 1024;

/** Returns the tablets to draw. One without a leader is never left out. */
function visibleTablets() {
  /** @type {Tablet[]} */
  const visible = [];
  for (const t of state.tablets) {
    const last = visible.at(-1);
    if (!last || t.slots[0] - last.slots[0] >= slots / maxArcs || state.tablets.length <= maxArcs) visible.push(t);
    else visible[visible.length - 1] = { ...(t.leader ? last : t), slots: [last.slots[0], t.slots[1]] };
  }
  return visible;
}

/**
 * Returns the tokens, the tablets and the discs. Each node has one path of each kind, however many tablets there are.
 * @param {string} chosen the id of the node that stands out, or ""
 */
export function drawCircle(chosen) {
  const parts = new Map(members().map((m) => [m.id, { member: m, leads: "", follows: "" }]));
  const width = (radius.followers - radius.inside) / Math.max((state.members?.replicas ?? 1) - 1, 1);
  let leaderless = "", splitting = "";
  for (const t of visibleTablets()) {
    const leading = band(t.slots, radius.leaders, radius.followers + 2);
    const leader = parts.get(t.leader);
    if (leader) leader.leads += leading;
    else leaderless += leading;
    if (t.split) splitting += band(t.slots, radius.leaders, radius.inside);
    t.replicas.filter((id) => id !== t.leader).forEach((id, i) => {
      const follower = parts.get(id);
      if (follower) follower.follows += band(t.slots, radius.followers - i * width, radius.followers - (i + 1) * width + 2);
    });
  }
  const { places, size } = discs();
  const nodes = [...parts.values()].map(({ member, leads, follows }) => {
    const [x, y] = places.get(member.id) ?? [0, 0];
    const ticks = (state.positions[member.id] ?? []).map((at) => `M${point(turnOf(at), radius.tokens - 6)}L${point(turnOf(at), radius.tokens + 6)}`);
    const gone = isGone(member) ? "gone" : "";
    const faded = chosen && chosen !== member.id ? "faded" : "";
    return svg("g", { fill: colour(member.id) },
      svg("g", { class: faded },
        svg("path", { d: ticks.join(""), stroke: colour(member.id), "stroke-width": chosen === member.id ? 1.5 : Math.min(1.5, 16 / parts.size), class: gone && "faded" }),
        svg("path", { d: leads, class: gone }),
        svg("path", { d: follows, class: `follower ${gone}` })),
      svg("path", { d: markOf(member.id).shape, transform: `translate(${x} ${y}) scale(${size})`, class: `disc ${gone} ${faded}`, "data-id": member.id },
        svg("title", {}, `${member.id} at ${member.addr}${member.zone && ` in ${member.zone}`}: ${member.state}`)),
      (parts.size <= 16 || chosen === member.id) && svg("text", { x, y: y + (y < -1 ? -size - 10 : size + 20) }, member.id));
  });
  return [svg("circle", { r: radius.tokens, class: "track" }), ...nodes,
    svg("path", { d: leaderless, class: "leaderless" }), svg("path", { d: splitting, class: "splitting" })];
}
