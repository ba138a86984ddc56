import { begin, change, Operation, url } from "../api/client";
import { Action, Card, Command, Notice, Status } from "../components/basics";
import { Dialog, Field, openDialog, Values } from "../components/dialog";
import { Table } from "../components/table";
import { dateTime, isSet } from "../format";
import { server } from "../state/events";
import { useResource } from "../state/resources";
import { useOverview, useRole } from "../state/session";

interface JoinToken { serverName: string; fingerprint: string; addresses: string[]; secret: string; expiresAt: string }

function encodeToken({ serverName, fingerprint, addresses, secret, expiresAt }: JoinToken): string {
  return btoa(String.fromCharCode(...new TextEncoder().encode(JSON.stringify({ server_name: serverName, fingerprint, addresses, secret, expires_at: expiresAt }))));
}

function JoinDialog({ token }: { token: JoinToken }): JSX.Element {
  const name = token.serverName;
  const hasJoined = useOverview().data?.members.some((member) => member.name === name && member.status === "Online");
  return <Dialog title={`Add ${name}`}>
    <p>Install muster on the new server, and run this command there as root:</p>
    <Command text={`muster join ${encodeToken(token)}`} />
    <Notice tone="warning">Keep the token secret: it gives full control of the cluster. It works once{isSet(token.expiresAt) && `, until ${dateTime(token.expiresAt)}`}.</Notice>
    <p role="status">{hasJoined ? <Status tone="good">{name} has joined.</Status> : <Status tone="busy">Waiting for {name}. You can close this dialog.</Status>}</p>
  </Dialog>;
}

export function AddMemberDialog(): JSX.Element {
  const create = async (value: Values): Promise<void> =>
    openDialog(<JoinDialog token={(await begin<JoinToken>("/1.0/cluster/members", { server_name: value("name") })).metadata} />);
  if (server.get()?.environment?.server_clustered === false) {
    return <Dialog title="Add a member">
      <p>This server is standalone. First make it a cluster with an address that other servers can reach, and reload this page:</p>
      <Command text="muster init --address ADDRESS:8443" />
    </Dialog>;
  }
  return <Dialog title="Add a member" verb="Create join command" onSubmit={create}>
    <Field label="Name" name="name" required hint="The name that the new server gets in the cluster, usually its host name." />
  </Dialog>;
}

export function PendingJoins(): JSX.Element | null {
  const operations = useResource<{ running?: Operation<JoinToken | null>[] }>(useRole()("admin") && "/1.0/operations?recursion=1").data?.running ?? [];
  const tokens = operations.flatMap(({ id, metadata }) => metadata?.serverName ? [{ id, ...metadata }] : []);
  return tokens.length === 0 ? null : <Card title="Waiting to join"><Table rows={tokens} keyOf={(token) => token.id} columns={{
    Name: (token) => <b>{token.serverName}</b>,
    "Token expires": (token) => isSet(token.expiresAt) ? dateTime(token.expiresAt) : "Never",
    Actions: (token) => <Action needs="admin" kind="danger" onClick={() => openDialog(
      <Dialog title={`Revoke the token for ${token.serverName}?`} verb="Revoke" isDestructive onSubmit={() => change("DELETE", url`/1.0/operations/${token.id}`)}>
        <p>Its join command stops working.</p>
      </Dialog>)}>Revoke</Action>,
  }} /></Card>;
}
