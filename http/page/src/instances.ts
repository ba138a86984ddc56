import { el, mark, confirmAction, table } from "./dom.js";
import { change, Instance, pathOf, read } from "./server.js";
import { View } from "./view.js";

const shownMax = 200;

export function linkTo(i: { name: string; project: string }, below = ""): string {
  return `#/instance/${encodeURIComponent(i.project)}/${encodeURIComponent(i.name)}${below}`;
}

export function statusOf(i: Instance): HTMLElement {
  return i.status === "Stopped" ? el("span", { class: "faint" }, el("span", { class: "sign", "aria-hidden": "true" }, "■"), i.status)
    : mark(i.status !== "Error", i.status);
}

export function actionsOf(i: Instance, view: View): HTMLElement {
  const act = (verb: string, action: string, question = ""): HTMLElement => {
    const go = async (): Promise<void> => {
      if (question && !(await confirmAction(question, verb))) return;
      await view.work(`${verb} ${i.name}`, () => change("PUT", pathOf(i, "/state"), { action, timeout: 30, force: false }));
    };
    return el("button", { click: () => void go() }, verb);
  };
  if (i.status === "Stopped") return act("Start", "start");
  if (i.status === "Frozen") return act("Unfreeze", "unfreeze");
  return el("span", {}, act("Restart", "restart", `Restart ${i.name}?`), " ", act("Stop", "stop", `Stop ${i.name}?`));
}

/** Returns whether the instance matches every word of the search text. "on n2" matches instances on member n2. */
function matchesSearch(i: Instance, searchText: string): boolean {
  const on = /(?:^|\s)on (\S+)/.exec(searchText);
  if (on && i.location !== on[1]) return false;
  const said = `${i.name} ${i.project} ${i.status} ${i.location} ${i.description}`.toLowerCase();
  return searchText.replace(on?.[0] ?? "", "").toLowerCase().split(/\s+/).every((word) => said.includes(word));
}

/** Renders the instance list. `searchText` returns the search text; it is called after loading, as the user may have typed meanwhile. */
export async function showInstances(view: View, searchText: () => string): Promise<HTMLElement> {
  const all = await read<Instance[]>("/1.0/instances?recursion=1&all-projects=true");
  const found = el("div");
  const search = el("input", { type: "search", placeholder: "Name, state, project; on n2", "aria-label": "Search", value: searchText() }) as HTMLInputElement;
  const fill = (): void => {
    const some = all.filter((i) => matchesSearch(i, search.value));
    found.replaceChildren(
      el("p", { class: "faint", role: "status" }, some.length > shownMax ? `The first ${shownMax} of ${some.length}` : `${some.length} of ${all.length}`),
      table(["Name", "State", "On", "Project", ""],
        some.slice(0, shownMax).map((i) => [el("a", { href: linkTo(i) }, i.name), statusOf(i), i.location, i.project, actionsOf(i, view)])));
  };
  search.addEventListener("input", () => {
    history.replaceState(null, "", search.value ? `#/instances?${encodeURIComponent(search.value)}` : "#/instances");
    fill();
  });
  fill();
  return el("section", {}, el("h1", {}, "Instances"), search, found);
}
