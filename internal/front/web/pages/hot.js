// Shows the keys that the status names: the hot ones, and the largest collection. The same answer has the indexes.

import { go } from "./address.js";
import { get } from "./api.js";
import { byId, code, fill, html, note, onChoice, problem, table } from "./dom.js";
import { bytes, duration, rounded, typeName } from "./format.js";
import { showIndexes } from "./indexes.js";
import { state } from "./stream.js";
import { keyButton } from "./value.js";

/** Each request asks all nodes, so there is one in this many milliseconds. */
const askEvery = 3000;
let nextAt = 0;

/**
 * Returns a key with an id that differs from that of the same name in another database.
 * @param {HotKey} key
 */
const withDatabase = (key) => ({ ...key, id: `${key.db}:${key.id}` });

/** @param {NotableKeys} keys */
function show({ hot, largest: c, indexes }) {
  showIndexes(indexes);
  fill(byId("hot"), hot.length === 0 ? note("No key that you may read is used often.") :
    table(["Key", "#Reads", "#Writes", "#Bytes", "#Work", "#Copies"], hot.map((key) => [
      html("div", { class: "wraps" }, keyButton(withDatabase(key)), key.db > 0 && html("div", { class: "quiet" }, `database ${key.db}`)),
      rounded(key.reads), rounded(key.writes), key.load.bytes_per_second > 0 ? bytes(key.load.bytes_per_second) : "–",
      key.load.work_us_per_second > 0 ? duration(key.load.work_us_per_second / 1000) : "–", key.copies > 0 ? String(key.copies) : "–"])));
  fill(byId("largest"), ...(c ? [`The largest collection is the ${typeName(c.type)} `, code(c.key), ` in database ${c.database}, with ${bytes(c.bytes)}.`] :
    ["A measurement reads the size of every key with the prefix."]));
}

/** Asks the node again if that is due. The page's stream calls it every second. */
export async function drawNotableKeys() {
  if (state.refused.health) return fill(byId("hot"), note(state.refused.health));
  if (!state.health || performance.now() < nextAt) return;
  nextAt = Infinity;
  await get("notable").then(show, (error) => fill(byId("hot"), problem(error)));
  nextAt = performance.now() + askEvery;
}

onChoice(byId("hot"), (id) => {
  const [db, key] = id.split(":");
  go({ db, key });
});
