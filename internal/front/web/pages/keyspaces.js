// Shows the keyspaces with their promises and limits, and the prefixes that the cluster has learned.

import { byId, code, fill, html, meter, note, problem, table } from "./dom.js";
import { bytes, count, rounded } from "./format.js";
import { poll } from "./poll.js";

/** @param {Keyspace} k */
const name = (k) => (k.db < 0 ? code(k.prefix) : `Database ${k.db}`);

/** @param {Keyspace} k */
function place({ state, slot, tablet }) {
  if (state === "beginning") return html("span", { class: "warn" }, `moving into slot ${slot}`);
  if (state === "ending") return html("span", { class: "warn" }, `moving out of slot ${slot}`);
  return tablet >= 0 && `in slot ${slot} of tablet ${tablet}`;
}

/**
 * Returns the figures of a keyspace that is counted.
 * @param {Limit} l
 */
const counts = (l) => [
  meter(l.bytes, l.maxmemory, bytes(l.bytes) + (l.full ? ", full" : ""), l.counted_percent < 100 ? `counting, ${l.counted_percent} %` : l.maxmemory > 0 && `of ${bytes(l.maxmemory)}`),
  count(l.keys), rounded(l.hits), rounded(l.misses), rounded(l.evictions)];

/** @param {Keyspace[]} list */
function show(list) {
  const [own, learned] = [list.filter((k) => !k.learned), list.filter((k) => k.learned)];
  const counted = own.some((k) => k.limit);
  fill(byId("keyspaces"), own.length === 0 ?
    note("No keyspace that you may read has policies of its own. Reads and writes are linearizable, and a write is on disk on a majority.") :
    table(["Keyspace", "Promise", ...(counted ? ["Size", "#Keys", "#Hits", "#Misses", "#Evictions"] : [])], own.map((k) => [
      html("div", {}, name(k), html("div", { class: "quiet" }, place(k))), html("div", { class: "wraps quiet" }, k.promise),
      ...(k.limit ? counts(k.limit) : counted ? ["", "", "", "", ""] : [])])));
  byId("learned").hidden = learned.length === 0;
  fill(byId("families"), table(["Prefix", "Keys without a {tag}"], learned.map((k) => [name(k), place(k)])));
}

export const keyspaces = poll("keyspaces", 3000, show, (error) => fill(byId("keyspaces"), problem(error)));
