// The address of the view Data, such as #data?db=3&search=user:&key=dXNlcjox. The view shows what the address says, so Back, a reload
// and a link all give the same.

/** The latest address of the view. The bare #data leads there. */
let latest = "#data?db=0";

/** @returns {Place} */
export function place() {
  if (!location.hash.startsWith("#data?")) history.replaceState(null, "", latest);
  latest = location.hash;
  const parameters = new URLSearchParams(latest.slice("#data?".length));
  return { db: parameters.get("db") ?? "0", search: parameters.get("search") ?? "", key: parameters.get("key") };
}

/**
 * Changes the address. The view opens again, also if the address stays the same.
 * @param {Partial<Place>} change
 */
export function go(change) {
  const { db, search, key } = { ...place(), ...change };
  const before = location.hash;
  location.hash = `data?${new URLSearchParams({ db, ...(search !== "" && { search }), ...(key !== null && { key }) })}`;
  if (location.hash === before) dispatchEvent(new HashChangeEvent("hashchange"));
}
