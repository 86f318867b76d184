// The view Data.

import { get } from "./api.js";
import { byId, code, fill, html, note, problem, table } from "./dom.js";
import { clock, duration } from "./format.js";
import { drawNotableKeys } from "./hot.js";
import { drawKeys, loadKeys } from "./keys.js";
import "./large.js";

/**
 * Fills the element that has the name of a route with the route's list.
 * @template T
 * @param {string} route
 * @param {string} none the text for an empty list
 * @param {(list: T[]) => Child[]} describe
 */
function load(route, none, describe) {
  get(route).then((list) => (list.length ? describe(list) : [note(none)]), (error) => [problem(error)])
    .then((content) => fill(byId(route), ...content));
}

/** @param {Keyspace[]} list */
const keyspaces = (list) => list.flatMap((k) => [html("p", {}, k.db < 0 ? code(k.prefix) : `Database ${k.db}`), note(k.promise)]);

/** @param {SlowCommand[]} list */
const slowlog = (list) => [table(["Time", "#Took", "Command", "Client"],
  list.map((c) => [clock(c.time_s * 1000), duration(c.took_us / 1000), code(c.command), c.client]))];

/** @type {View} */
export const data = {
  open() {
    load("slowlog", "No command has been slow.", slowlog);
    load("keyspaces", "No keyspace has policies of its own. Reads and writes are linearizable, and a write is on disk on a majority.", keyspaces);
    loadKeys();
  },
  draw() {
    drawKeys();
    drawNotableKeys();
  },
};
