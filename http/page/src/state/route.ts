/** The URL fragment "#/PART/PART?QUERY" selects the view. */
import { url } from "../api/client";
import type { Named } from "../api/types";
import { Store } from "./store";

export interface Route { parts: string[]; query: string }

/** Keeps invalid escapes, because a hand-typed URL may contain a literal "%". */
export function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function parseLocation(): Route {
  const [path = "", ...query] = location.hash.replace(/^#\/?/, "").split("?");
  return { parts: path.split("/").map(decode), query: query.join("?") };
}

export const route = new Store(parseLocation());
addEventListener("hashchange", () => route.set(parseLocation()));

/** Changes the query without a new entry in the browser's history. */
export function setQuery(query: string): void {
  history.replaceState(null, "", (location.hash.split("?")[0] || "#/") + (query && `?${query}`));
  route.set(parseLocation());
}

export function instanceHref(instance: Named, tab = ""): string {
  return url`#/instance/${instance.project}/${instance.name}` + (tab && `/${tab}`);
}

export function instancesHref(searchText: string): string {
  return url`#/instances?${searchText}`;
}
