import { el, mark, saveFocus } from "./dom.js";
import { showInstance } from "./instance.js";
import { showInstances } from "./instances.js";
import { account, readAccount, showLogin } from "./login.js";
import { readOverview, showOverview } from "./overview.js";
import { Refusal, socket } from "./server.js";
import { View } from "./view.js";

const refreshDelayMinMs = 200;  // minimum delay of a refresh in ms, so that a burst of events causes one refresh
const refreshDelayFactor = 4;  // the delay of a refresh is this many times the duration of the last refresh
const refreshDelayMaxMs = 5_000;  // maximum delay of a refresh in ms
const pollIntervalMs = 60_000;  // ms between refreshes for changes without an event: disks, certificates
const reconnectDelayMs = 1_000;  // ms before reconnecting to a member that does not answer

const state = el("span", { role: "status" });
const told = el("div", { role: "alert" });
const shown = el("main");
const links = { "#/": "Overview", "#/instances": "Instances" };
const nav = el("nav", { "aria-label": "muster" });

let ends: (() => void)[] = [];
let turn = 0;
let working = 0;
let tookMs = 0;
let settling = 0;
let waitMs = reconnectDelayMs;  // polling delay; grows while the cluster is unhealthy
let refusal: HTMLElement | null = null;

const view: View = {
  async work(what, doing) {
    ++working;
    told.replaceChildren(el("p", { class: "faint" }, `${what} …`));
    try {
      await doing();
      told.replaceChildren();
    } catch (why) {
      refusal = el("ul", { class: "told" }, el("li", {}, `${what}: ${why instanceof Error ? why.message : String(why)}`));
      told.replaceChildren(refusal);
    }
    --working;
    scheduleRefresh();
  },
  showClusterState(isGood, now) {
    state.replaceChildren(mark(isGood, now));
    clearTimeout(settling);
    // Poll while the cluster is unhealthy: no event reports that a leader was elected, or that a
    // member has caught up.
    waitMs = isGood ? reconnectDelayMs : Math.min(2 * waitMs, now === "no quorum" ? refreshDelayMaxMs : pollIntervalMs);
    if (!isGood) settling = setTimeout(() => void refreshClusterState(), waitMs / 2) as unknown as number;
  },
  onLeave(end) {
    ends.push(end);
  },
};

/** Decodes a part of the URL. Invalid escapes are kept, because a hand-typed URL may contain a literal "%". */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Parses the URL fragment into the path segments after "#/" and the search text after "?". */
function parseLocation(): { parts: string[]; searchText: string } {
  const [path = "", ...searchText] = location.hash.replace(/^#\/?/, "").split("?");
  return { parts: path.split("/").map(decoded), searchText: decoded(searchText.join("?")) };
}

function choose(): Promise<HTMLElement> {
  const { parts } = parseLocation();
  if (parts[0] === "instances") return showInstances(view, () => parseLocation().searchText);
  if (parts[0] === "instance") return showInstance(view, parts[1] ?? "", parts[2] ?? "", parts[3] ?? "");
  return showOverview(view);
}

/** Renders the error of a failed page load. A client that may not see the overview is sent to the instance list. */
async function refused(why: unknown): Promise<HTMLElement | null> {
  if (!(why instanceof Refusal)) return el("p", { class: "bad" }, `This member does not answer: ${String(why)}`);
  if (why.status !== 403) return el("p", { class: "bad" }, why.message);
  if (parseLocation().parts[0] === "") {
    location.replace("#/instances");
    return null;
  }
  return await showLogin(why.message) ?? el("section", {}, el("h1", {}, "Not authorized"),
    el("p", {}, "Your browser is not trusted, or has no permission to view this page. To open the web UI, run this command on a member:"), el("pre", {}, "muster page"),
    el("p", {}, "Or trust a certificate that the browser presents: ", el("code", {}, "incus config trust add-certificate FILE"), "."));
}

async function show(isNew: boolean): Promise<void> {
  const mine = ++turn;
  const began = performance.now();
  const seen = (it: HTMLElement): HTMLElement => {
    tookMs = performance.now() - began;
    return it;
  };
  const made = await choose().then(seen).catch(refused);
  if (mine !== turn || !made) return;
  if (isNew) for (const end of ends.splice(0)) end();
  const focusAgain = saveFocus();
  shown.replaceChildren(made);
  const { parts } = parseLocation();
  nav.replaceChildren(...Object.entries(links).map(([to, name]) =>
    el("a", { href: to, ...((to === "#/") === (parts[0] === "") && { "aria-current": "page" }) }, name)));
  focusAgain();
}

/** Returns whether refreshes are suspended, because a terminal or a dialog is open, or an action is running. */
function isRefreshSuspended(): boolean {
  return ends.length > 0 || working > 0 || document.querySelector("dialog") !== null;
}

let due = 0;
function scheduleRefresh(): void {
  if (due) return;
  due = setTimeout(() => {
    due = 0;
    if (isRefreshSuspended()) return scheduleRefresh();
    void show(false);
  }, Math.max(refreshDelayMinMs, Math.min(refreshDelayFactor * tookMs, refreshDelayMaxMs))) as unknown as number;
}

let isAsking = false;
let hasNews = false;
/** Refreshes the cluster's state at once, in any view. However many events arrive, one request runs at a time. */
async function refreshClusterState(): Promise<void> {
  hasNews = true;
  if (isAsking) return;
  isAsking = true;
  while (hasNews) {
    hasNews = false;
    if (parseLocation().parts[0] === "" && !isRefreshSuspended()) await show(false);
    else await readOverview(view).catch(() => state.replaceChildren()); // not all may ask
  }
  isAsking = false;
}

function listen(): void {
  const events = socket("/1.0/events?type=lifecycle,operation&all-projects=true");
  let wasOpen = false;
  events.addEventListener("open", () => {
    wasOpen = true;
    told.replaceChildren();
    if (parseLocation().parts[0] !== "") void refreshClusterState();
    scheduleRefresh();
  });
  events.addEventListener("message", (said: MessageEvent<string>) => {
    const { metadata } = JSON.parse(said.data) as { metadata: { action?: string } };
    if (metadata.action?.startsWith("cluster-member-")) {
      waitMs = reconnectDelayMs;
      void refreshClusterState();
    }
    scheduleRefresh();
  });
  events.addEventListener("close", () => {
    if (wasOpen) told.replaceChildren(el("ul", { class: "told" }, el("li", {}, "The member that serves this page does not answer. Retrying every second; every other member also serves the web UI.")));
    setTimeout(() => void reconnect(wasOpen), reconnectDelayMs);
  });
}

/** Opens the event stream as soon as the member answers and trusts the browser. */
async function reconnect(wasOpen: boolean): Promise<void> {
  if ((await readAccount())?.auth !== "untrusted") return listen();
  told.replaceChildren();
  if (wasOpen) void show(true);
  setTimeout(() => void reconnect(false), refreshDelayMaxMs);
}

document.body.replaceChildren(el("header", {}, el("strong", {}, "muster"), nav, state, account), el("main", {}, told), shown);
addEventListener("hashchange", () => {
  refusal?.remove();
  void show(true);
});
addEventListener("keydown", (key) => {
  const search = shown.querySelector("input");
  if (key.key !== "/" || !search || document.activeElement === search) return;
  key.preventDefault();
  search.focus();
});
setInterval(() => document.hidden || scheduleRefresh(), pollIntervalMs);
void show(true).then(() => reconnect(false));
