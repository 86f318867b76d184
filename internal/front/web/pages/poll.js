// Asks the node again and again for the parts of the open view.

import { get, latestOnly } from "./api.js";
import { messageOf } from "./dom.js";

/**
 * Returns a source whose draw asks a route again if that is due. The page's stream calls draw every second.
 * @param {string} route
 * @param {number} every the milliseconds between an answer and the next request
 * @param {(answer: any) => void} show
 * @param {(error: unknown) => void} fail
 * @param {() => Record<string, string>} parameters
 */
export function poll(route, every, show, fail, parameters = () => ({})) {
  const begin = latestOnly();
  let nextAt = 0;
  async function ask() {
    const isLatest = begin();
    nextAt = Infinity;
    try {
      const answer = await get(route, parameters());
      if (!isLatest()) return;
      nextAt = performance.now() + every;
      show(answer);
    } catch (error) {
      if (!isLatest()) return;
      if (!messageOf(error).startsWith("NOPERM")) nextAt = performance.now() + every; // a change of rights ends the login
      fail(error);
    }
  }
  return { ask, draw: () => void (performance.now() >= nextAt && ask()) };
}
