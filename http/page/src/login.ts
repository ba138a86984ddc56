/** Single sign-on: shows who is logged in, and offers the login. */
import { el } from "./dom.js";
import { read } from "./server.js";

interface Server {
  auth: string;
  auth_methods: string[];
  auth_user_name?: string;
  auth_user_method?: string;
}

/** The part of the header with the user's name. */
export const account = el("span");

/** Updates `account`. The request also renews an expired token, which a WebSocket cannot do. */
export async function readAccount(): Promise<Server | null> {
  const server = await read<Server>("/1.0").catch(() => null);  // the views report a member that does not answer
  if (server?.auth_user_method !== "oidc") account.replaceChildren();
  else if (account.firstChild?.textContent !== server.auth_user_name) account.replaceChildren(server.auth_user_name ?? "", " ", el("a", { href: "/oidc/logout" }, "Log out"));
  return server;
}

/** Returns the page for a browser that may log in, or whose user lacks a role. Returns null if single sign-on does not apply. */
export async function showLogin(refusal: string): Promise<HTMLElement | null> {
  const server = await readAccount();
  if (server?.auth_user_method === "oidc") return el("section", {}, el("h1", {}, "Not authorized"), el("p", {}, refusal.replace(/^not authorized:/, "Reason:")));
  if (!server?.auth_methods.includes("oidc") || server.auth === "trusted") return null;
  return el("section", {}, el("h1", {}, "You are not logged in"), el("p", {}, el("a", { href: "/oidc/login" }, "Log in with single sign-on")));
}
