// Asks the node.

/**
 * @param {string} path
 * @param {RequestInit} options
 */
async function request(path, options) {
  const response = await fetch(`console/${path}`, { ...options, signal: AbortSignal.timeout(15e3) }).catch(() => {
    throw new Error("This node does not answer");
  });
  const body = await response.json().catch(() => ({ error: `The answer has the status ${response.status}, and no content` }));
  if (body.error) throw new Error(body.error);
  return body;
}

/** @type {(route: string, parameters?: Record<string, string>) => Promise<any>} */
export const get = (route, parameters = {}) => request(`${route}?${new URLSearchParams(parameters)}`, {});

/** @type {(route: string, fields?: Record<string, string>) => Promise<any>} */
export const post = (route, fields = {}) => request(route, { method: "POST", body: new URLSearchParams(fields) });

/** Returns a function that begins a task. The task's result tells whether it is still the latest, so that late answers are dropped. */
export function latestOnly() {
  let latest = 0;
  return () => {
    const own = ++latest;
    return () => own === latest;
  };
}
