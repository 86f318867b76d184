// Finds the largest keys with a prefix. It reads the size of each one, so it runs only on request.

import { go } from "./address.js";
import { get, latestOnly } from "./api.js";
import { byId, fieldsOf, fill, onChoice, problem, table } from "./dom.js";
import { bytes, plural, typeName } from "./format.js";
import { searchFor } from "./search.js";
import { keyButton } from "./value.js";

const shown = 10;
const begin = latestOnly();
let running = false;
let db = "0";
/** @type {Key[]} */
let largest = [];

/** @param {boolean} now */
function setRunning(now) {
  running = now;
  fill(byId("measure"), running ? "Stop" : "Measure the keys");
}

async function measure() {
  const isLatest = begin();
  setRunning(!running);
  if (!running) return;
  const typed = fieldsOf("search");
  const search = searchFor(typed.prefix, typed.db);
  let cursor = "0", measured = 0;
  db = search.db;
  largest = [];
  fill(byId("large"));
  try {
    do {
      /** @type {KeyPage} */
      const page = await get("keys", { ...search, cursor, wide: "" });
      if (!isLatest()) return;
      const sized = page.keys.filter((key) => key.bytes !== null);
      cursor = page.cursor;
      measured += sized.length;
      largest = [...largest, ...sized].sort((a, b) => Number(b.bytes) - Number(a.bytes)).slice(0, shown);
      fill(byId("large"), table(["Key", "Type", "#Size"], largest.map((key) => [keyButton(key), typeName(key.type), bytes(Number(key.bytes))])));
      fill(byId("measured"), `${plural(measured, "key")} ${cursor === "0" ? "in all" : "so far"}, in database ${db}`);
    } while (cursor !== "0");
  } catch (error) {
    if (!isLatest()) return;
    fill(byId("large"), problem(error));
  }
  setRunning(false);
}

byId("measure").addEventListener("click", measure);
onChoice(byId("large"), (key) => go({ db, key }));
