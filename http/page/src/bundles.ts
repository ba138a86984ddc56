/** The large libraries are in separate bundles, which are loaded when a view first needs them. */
interface Bundles {
  charts: typeof import("./charts");
  screen: typeof import("./screen");
  terminal: typeof import("./terminal");
}

export function loadBundle<Name extends keyof Bundles>(name: Name): Promise<Bundles[Name]> {
  const path = `/ui/cluster/${name}.js`;
  return import(path) as Promise<Bundles[Name]>;
}
