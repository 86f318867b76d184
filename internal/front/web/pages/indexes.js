// Shows the indexes of search.

import { byId, code, fill, html, meter, table } from "./dom.js";
import { bytes, count, plural } from "./format.js";
import { short } from "./nodes.js";
import { state } from "./stream.js";

/** @param {Index} x */
function stateOf(x) {
  /** @type {(tone: string, text: string) => HTMLElement} */
  const lack = (tone, text) => html("div", { class: `wraps ${tone}` }, `${text}; it needs about ${bytes(x.needed_bytes)} more`);
  if (x.unfit_leaders > 0) return lack("bad", `Searches fail: no memory at ${plural(x.unfit_leaders, "leader")}`);
  if (x.building_shards > 0) return meter(x.built_percent, 100, `Being built, ${x.built_percent} %`, `${count(x.building_shards)} of ${plural(x.shards, "shard")}`, false);
  if (x.unfit_followers > 0) return lack("warn", `No memory at ${plural(x.unfit_followers, "follower")}`);
  return x.counted_percent < 100 ? html("span", { class: "warn" }, "Not all leaders have answered") : html("span", { class: "good" }, "Ready");
}

/** @param {Index[]} list */
export function showIndexes(list) {
  const fullest = state.health?.status.search?.fullest_node;
  byId("indexed").hidden = list.length === 0;
  fill(byId("search-memory"), fullest && `the fullest node, ${short(fullest.id)}, uses ${bytes(fullest.bytes)} of its ${bytes(fullest.limit_bytes)}`);
  fill(byId("indexes"), table(["Index", "#Documents", "#Not indexed", "#Memory", "State"], list.map((x) => [
    html("div", { class: "wraps" }, code(x.name)), (x.counted_percent < 100 ? "at least " : "") + count(x.documents),
    html("span", { class: x.failures > 0 ? "warn" : "" }, count(x.failures)), bytes(x.bytes), stateOf(x)])));
}
