import { begin, finish, url } from "../api/client";
import type { Member } from "../api/types";
import { Action, Command, Loaded, Notice, Status } from "../components/basics";
import { Dialog, Field, openDialog, Values } from "../components/dialog";
import { EvacuationReport, useEvacuation } from "../components/what_if";
import { dateTime, isSet } from "../format";
import { useOverview } from "../state/session";
import { runTask } from "../state/tasks";

async function changeState(verb: "Evacuate" | "Restore", name: string): Promise<void> {
  const operation = await begin(url`/1.0/cluster/members/${name}/state`, { action: verb.toLowerCase() });
  runTask(`${verb} ${name}`, () => finish(operation));
}

function EvacuateDialog({ name }: { name: string }): JSX.Element {
  const plan = useEvacuation(name);
  return <Dialog title={`Evacuate ${name}?`} verb="Evacuate" isReady={!!(plan.data ?? plan.error)} onSubmit={() => changeState("Evacuate", name)}>
    <p>Move or stop all instances of {name} for maintenance. An instance that cannot move live restarts, and loses its connections and unsaved work.</p>
    <Loaded from={plan}>{(steps) => <EvacuationReport plan={steps} />}</Loaded>
  </Dialog>;
}

export function MemberAction({ member }: { member: Member }): JSX.Element | null {
  const { name } = member;
  const restore = <Dialog title={`Restore ${name}?`} verb="Restore" onSubmit={() => changeState("Restore", name)}>
    <p>Move the evacuated instances back to {name}, and let it take new instances. An instance that cannot move live restarts.</p>
  </Dialog>;
  if (member.witness && member.status === "Online") return null;
  const obstacle = !member.reachable && "The member cannot be reached";
  // A member that is still evacuating or restoring offers both actions, because the operation may have been interrupted.
  return <>
    {member.status !== "Evacuated" && <Action needs="admin" obstacle={obstacle} onClick={() => openDialog(<EvacuateDialog name={name} />)}>Evacuate</Action>}
    {/^(Evacuat|Restor)/.test(member.status) && <Action needs="admin" obstacle={obstacle} onClick={() => openDialog(restore)}>Restore</Action>}
  </>;
}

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
  return <Dialog title="Add a member" verb="Create join command" onSubmit={create}>
    <Field label="Name" name="name" required hint="The name that the new server gets in the cluster, usually its host name." />
  </Dialog>;
}
