import { Card, Command } from "../components/basics";
import { server } from "../state/events";
import { useStore } from "../state/store";

export function Account(): JSX.Element | null {
  const now = useStore(server);
  return now?.auth_user_method === "oidc" ? <span>{now.auth_user_name} <a href="/oidc/logout">Log out</a></span> : null;
}

/** The page for a browser that is not trusted, or whose user has no role. */
export function Login({ refusal }: { refusal: string }): JSX.Element {
  const now = useStore(server);
  if (now?.auth_user_method === "oidc") return <Card><h1>Not authorized</h1><p>{refusal.replace(/^not authorized:/, "Reason:")}</p><Account /></Card>;
  if (now?.auth_methods.includes("oidc") && now.auth !== "trusted") {
    return <Card><h1>You are not logged in</h1><a className="button primary" href="/oidc/login">Log in with single sign-on</a></Card>;
  }
  return <Card>
    <h1>Not authorized</h1>
    <p>This browser is not trusted. To get a link to the web UI, run this command on a member:</p>
    <Command text="muster page" />
    <p>Or trust a certificate that the browser presents: <code>incus config trust add-certificate FILE</code></p>
  </Card>;
}
