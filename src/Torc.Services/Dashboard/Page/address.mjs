// The URL fragment names the open page and its parameters, as in #keys?db=0&key=user:1. Browsers do not send the
// fragment to the server, so key names stay out of proxy logs.

export function readAddress() {
  const [page, query = ""] = location.hash.slice(1).split(/\?(.*)/s);
  return { page, parameters: new URLSearchParams(query) };
}

/** Sets the page's parameters, without those that are null. Does nothing if the user has left that page. */
export function writeAddress(page, parameters, addsHistoryEntry) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== null));
  const fragment = `#${page}?${query}`.replaceAll("%3A", ":");
  if (readAddress().page === page && fragment !== location.hash)
    window.history[addsHistoryEntry ? "pushState" : "replaceState"](null, "", fragment);
}
