/** The entry point of the web UI. */
import { createRoot } from "react-dom/client";

import { Loaded } from "./components/basics";
import { Frame } from "./frame/frame";
import { Login } from "./frame/login";
import { watchMember } from "./state/contact";
import { followEvents, reconnect } from "./state/events";
import { useResource } from "./state/resources";
import { Access, AccessContext } from "./state/session";

function App(): JSX.Element {
  const access = useResource<Access>("/1.0/access?consistency=stale");
  if (access.data) return <AccessContext.Provider value={access.data}><Frame /></AccessContext.Provider>;
  const isRefused = [401, 403].includes(access.error?.status ?? 0);
  return <main className="login">{isRefused ? <Login refusal={access.error?.message ?? ""} /> : <Loaded from={access}>{() => null}</Loaded>}</main>;
}

addEventListener("keydown", (event) => {
  const search = document.querySelector<HTMLElement>("input[type=search]");
  if (event.key !== "/" || !search || document.activeElement?.closest("input:not([type=checkbox]), select, dialog")) return;
  event.preventDefault();
  search.focus();
});
createRoot(document.getElementById("app") as HTMLElement).render(<App />);
void followEvents();
void watchMember(reconnect);
