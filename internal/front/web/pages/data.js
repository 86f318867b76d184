// The view Data.

import { place } from "./address.js";
import { drawNotableKeys } from "./hot.js";
import { drawKeys, openKeys } from "./keys.js";
import { keyspaces } from "./keyspaces.js";
import "./large.js";
import "./usage.js";
import { openValue } from "./value.js";

/** @type {View} */
export const data = {
  open(entered) {
    if (entered) keyspaces.ask();
    openKeys(place(), entered);
    openValue(place());
  },
  draw() {
    drawKeys();
    drawNotableKeys();
    keyspaces.draw();
  },
};
