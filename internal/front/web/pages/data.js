// The view Data.

import { drawNotableKeys } from "./hot.js";
import { drawKeys, loadKeys } from "./keys.js";
import { keyspaces } from "./keyspaces.js";
import "./large.js";
import "./usage.js";

/** @type {View} */
export const data = {
  open() {
    keyspaces.ask();
    loadKeys();
  },
  draw() {
    drawKeys();
    drawNotableKeys();
    keyspaces.draw();
  },
};
