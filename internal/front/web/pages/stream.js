// Keeps the state up to date by the node's server-sent events.

const hourOfSamples = 720;
/** A node that sends nothing for this many milliseconds hangs. */
const maxSilence = 12e3;

/** @type {State} */
export const state = { self: "", beat: Date.now(), samples: [], positions: {}, tablets: [], changes: [], proposed: [], warnings: [], refused: {} };

/**
 * Opens the stream, and returns the function that closes it. The stream also closes itself before it calls lost or refused.
 * @param {() => void} changed
 * @param {() => void} lost is called if the node hangs or has gone
 * @param {() => void} refused is called if the node no longer takes the visitor for the same user
 */
export function listen(changed, lost, refused) {
  const source = new EventSource("console/stream");
  /** @type {Sample[]} */
  let samples = [];
  let silence = setTimeout(end, maxSilence);
  function close() {
    source.close();
    clearTimeout(silence);
  }
  function end() {
    close();
    lost();
  }
  source.addEventListener("error", end);
  source.addEventListener("ended", () => {
    close();
    refused();
  });
  for (const name of ["beat", "samples", "health", "members", "positions", "tablets", "warnings", "changes", "proposed", "refused"]) {
    source.addEventListener(name, (event) => {
      clearTimeout(silence);
      silence = setTimeout(end, maxSilence);
      let value = JSON.parse(event.data);
      if (name === "samples") value = samples = samples.concat(value).slice(-hourOfSamples);
      Object.assign(state, { [name]: value });
      changed();
    });
  }
  return close;
}
