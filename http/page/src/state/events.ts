/** Follows the event stream, and refreshes the page when something happens. */
import { get, socketUrl } from "../api/client";
import { refreshAll } from "./resources";
import { Store } from "./store";

export interface Server { auth: string; auth_methods: string[]; auth_user_name?: string; auth_user_method?: string; environment?: { server_clustered: boolean; server_name: string } }

export const server = new Store<Server | null>(null);
export const isDisconnected = new Store(false);

const reconnectMs = 1_000;
const loginPollMs = 5_000;

let abandonStream = (): void => undefined;

/** Opens the event stream again, because a member that has lost power never closes the old connection. */
export function reconnect(): void {
  abandonStream();
  refreshAll(true);
}

function onEvent(message: MessageEvent<string>): void {
  const action = (JSON.parse(message.data) as { metadata?: { action?: string } }).metadata?.action ?? "";
  if (action.endsWith("-retrieved") || action === "request-denied") return;  // a refresh can cause these events
  refreshAll(action.endsWith("reachable"));
}

export async function followEvents(): Promise<void> {
  // This request also renews an expired token, which a WebSocket cannot do.
  const now = await get<Server>("/1.0?consistency=stale").catch(() => null);
  if (now && server.get() && now.auth !== server.get()?.auth) refreshAll(true);
  if (now) server.set(now);
  if (now?.auth !== "trusted") {
    isDisconnected.set(!now);
    setTimeout(followEvents, now ? loginPollMs : reconnectMs);
    return;
  }
  const events = new WebSocket(socketUrl("/1.0/events?type=lifecycle,operation&all-projects=true"));
  events.addEventListener("message", onEvent);
  events.addEventListener("open", () => {
    isDisconnected.set(false);
    refreshAll(false);
  });
  const onClose = (): void => {
    abandonStream = () => undefined;
    isDisconnected.set(true);
    setTimeout(followEvents, reconnectMs);
  };
  events.addEventListener("close", onClose);
  abandonStream = () => {
    events.removeEventListener("close", onClose);
    events.close();
    onClose();
  };
}
