import { el, size, confirmAction, table } from "./dom.js";
import { actionsOf, linkTo, statusOf } from "./instances.js";
import { change, Instance, pathOf, read, text } from "./server.js";
import { View } from "./view.js";

interface State {
  pid: number;
  processes: number;
  memory: { usage: number };
  network: Record<string, { addresses: { address: string; scope: string }[] }> | null;
}

interface Snapshot {
  name: string;
  created_at: string;
  stateful: boolean;
}

function addressesOf(state: State): string {
  const all = Object.values(state.network ?? {}).flatMap((nic) => nic.addresses);
  return all.filter((a) => a.scope === "global").map((a) => a.address).join(", ") || "none";
}

function facts(all: Record<string, string | HTMLElement>): HTMLElement {
  return el("dl", {}, ...Object.entries(all).flatMap(([name, value]) => [el("dt", {}, name), el("dd", {}, value)]));
}

async function showSnapshots(i: Instance, view: View): Promise<HTMLElement> {
  const all = await read<Snapshot[]>(pathOf(i, "/snapshots") + "&recursion=1");
  const take = (): Promise<void> => view.work(`Snapshot of ${i.name}`, () => change("POST", pathOf(i, "/snapshots"), {}));
  return el("div", {}, el("h2", {}, "Snapshots"), el("button", { click: () => void take() }, "Create snapshot"),
    all.length > 0 && table(["Name", "Taken"], all.map((s) => [s.name, new Date(s.created_at).toLocaleString()])));
}

async function showFacts(i: Instance, view: View): Promise<HTMLElement> {
  const state = await read<State>(pathOf(i, "/state"));
  const isUp = i.status !== "Stopped";
  return el("div", {}, facts({
    "On": i.location,
    "Placement": i.config["volatile.placement"] ?? "moved or restored to this member",
    "Addresses": addressesOf(state),
    "Memory": isUp ? size(state.memory.usage) : "none",
    "Processes": String(Math.max(state.processes, 0)),
    "Profiles": i.profiles.join(", "),
    "Created": new Date(i.created_at).toLocaleString(),
    "Description": i.description,
  }), await showSnapshots(i, view),
  el("h2", {}, "Configuration"), el("pre", {}, Object.entries(i.config).map(([key, value]) => `${key}: ${value}`).join("\n")));
}

async function showScreen(i: Instance, view: View, kind: string): Promise<HTMLElement> {
  const screen = el("div", { class: "screen", "aria-label": `${kind} of ${i.name}` });
  const { attach } = (await import("./terminal.js" as string)) as typeof import("./terminal.js");
  const begin = (): void => {
    if (!screen.isConnected) return;
    const attached = attach(screen, i, kind, () => confirmAction(`Another client is connected to the console of ${i.name}.`, "Take over"));
    // Register the cleanup even if attaching fails, so that a refresh does not try again.
    view.onLeave(() => void attached.then((end) => end(), () => undefined));
    void view.work(`${kind} of ${i.name}`, () => attached.then(() => undefined));
  };
  setTimeout(begin);  // deferred until the element is on the page and has a size
  return screen;
}

async function showLog(i: Instance): Promise<HTMLElement> {
  const said = await text(pathOf(i, "/console"));
  return el("pre", { tabindex: "0" }, said || "The console log is empty.");
}

/** Renders the page of one instance, with the tab `part`: details, terminal, console or log. */
export async function showInstance(view: View, project: string, name: string, part: string): Promise<HTMLElement> {
  const i = await read<Instance>(pathOf({ name, project }));
  const parts: Record<string, () => Promise<HTMLElement>> = {
    "": () => showFacts(i, view),
    "terminal": () => showScreen(i, view, "terminal"),
    "console": () => showScreen(i, view, "console"),
    "log": () => showLog(i),
  };
  const names = i.status === "Running" ? Object.keys(parts) : ["", "log"];
  const links = names.map((one) =>
    el("a", { href: linkTo(i, one && `/${one}`), ...(one === part && { "aria-current": "page" }) }, one ? one[0]?.toUpperCase() + one.slice(1) : "About"));
  return el("section", {}, el("h1", {}, i.name), el("div", { class: "row" }, statusOf(i), actionsOf(i, view)),
    el("nav", { "aria-label": i.name }, ...links), el("div", { class: "row" }),
    await (parts[names.includes(part) ? part : ""] ?? (() => showFacts(i, view)))());
}
