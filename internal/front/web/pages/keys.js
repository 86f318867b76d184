// Lists the keys with a prefix or a pattern, page by page.

import { go } from "./address.js";
import { get, latestOnly } from "./api.js";
import { byId, fill, html, note, onChoice, onSubmit, problem, table } from "./dom.js";
import { bytes, duration, plural, typeName } from "./format.js";
import { badge, tabletOf } from "./nodes.js";
import { isPattern, searchFor } from "./search.js";
import { keyButton } from "./value.js";

const begin = latestOnly();
const form = /** @type {HTMLFormElement} */ (byId("search"));
/** @param {string} name */
const inputOf = (name) => /** @type {HTMLInputElement} */ (form.elements.namedItem(name));
/** @type {Pick<Place, "db" | "search"> | undefined} */
let listed;
/** The cursors of the pages up to the present one. */
let cursors = ["0"];
/** @type {KeyPage | undefined} */
let page;

/** @param {number | null} ms */
const expiry = (ms) => (ms === null ? "–" : ms < 0 ? html("span", { class: "quiet" }, "never") : `in ${duration(ms)}`);

export function drawKeys() {
  if (!page || !listed) return;
  const none = `Database ${listed.db} has no key with this ${isPattern(listed.search) ? "pattern" : "prefix"} that you may read.`;
  fill(byId("keys"), page.keys.length === 0 ? note(cursors.length > 1 ? "There are no further keys." : none) :
    table(["Key", "Type", "#Size", "#Expires", "Replicas, leader first"], page.keys.map((key) => [
      keyButton(key), typeName(key.type) || "–", key.bytes === null ? "–" : bytes(key.bytes), expiry(key.ttl_ms),
      html("span", { class: "badges" }, ...(tabletOf(key.slot)?.replicas ?? []).map(badge))])));
}

/** Loads the page of the last cursor. It goes on until the scan has found a key, or has ended. */
async function loadKeys() {
  if (!listed) return;
  const search = searchFor(listed.search, listed.db);
  const isLatest = begin();
  page = undefined;
  fill(byId("page"), "Searching…");
  try {
    /** @type {KeyPage} */
    let found = { keys: [], cursor: cursors[cursors.length - 1] };
    do found = await get("keys", { ...search, cursor: found.cursor });
    while (found.keys.length === 0 && found.cursor !== "0" && isLatest());
    if (!isLatest()) return;
    page = found;
    drawKeys();
    byId("keys").scrollTop = 0;
  } catch (error) {
    if (!isLatest()) return;
    fill(byId("keys"), problem(error));
  }
  fill(byId("page"), page && `Page ${cursors.length}: ${plural(page.keys.length, "key")}`);
  byId("previous").toggleAttribute("disabled", cursors.length === 1);
  byId("next").toggleAttribute("disabled", !page || page.cursor === "0");
}

/** @param {string[]} wanted the cursors up to the page to show */
function turnTo(wanted) {
  cursors = wanted;
  loadKeys();
}

/**
 * Lists the keys of the address. The list stays as it is if the visitor has only chosen a key.
 * @param {Place} place
 * @param {boolean} entered whether the visitor comes from another view
 */
export function openKeys({ db, search }, entered) {
  const isSame = listed?.db === db && listed.search === search;
  if (isSame && !entered) return;
  if (listed?.db !== db) fill(byId("keys"));
  listed = { db, search };
  inputOf("db").value = db;
  inputOf("prefix").value = search;
  turnTo(isSame ? cursors : ["0"]);
}

onSubmit("search", ({ prefix, db }) => {
  listed = undefined;
  go({ db, search: prefix, key: null });
});
inputOf("db").addEventListener("change", () => form.requestSubmit());
byId("next").addEventListener("click", () => page && turnTo([...cursors, page.cursor]));
byId("previous").addEventListener("click", () => cursors.length > 1 && turnTo(cursors.slice(0, -1)));
onChoice(byId("keys"), (key) => go({ key }));
