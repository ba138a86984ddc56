import { begin, finish, url } from "../api/client";
import type { Member } from "../api/types";
import { Action, Loaded } from "../components/basics";
import { Dialog, openDialog } from "../components/dialog";
import { EvacuationReport, useEvacuation } from "../components/what_if";
import { listOf, nameOf } from "../format";
import { useInstances } from "../state/session";
import { runTask } from "../state/tasks";

async function changeState(verb: "Evacuate" | "Restore", name: string): Promise<void> {
  const operation = await begin(url`/1.0/cluster/members/${name}/state`, { action: verb.toLowerCase() });
  runTask(`${verb} ${name}`, () => finish(operation));
}

function EvacuateDialog({ name }: { name: string }): JSX.Element {
  const plan = useEvacuation(name);
  return <Dialog title={`Evacuate ${name}?`} verb="Evacuate" isReady={!!(plan.data ?? plan.error)} onSubmit={() => changeState("Evacuate", name)}>
    <p>Move or stop all instances of {name} for maintenance. An instance that restarts loses its connections and unsaved work.</p>
    <Loaded from={plan}>{(steps) => <EvacuationReport plan={steps} />}</Loaded>
  </Dialog>;
}

function RestoreDialog({ name }: { name: string }): JSX.Element {
  return <Dialog title={`Restore ${name} to service?`} verb="Restore" onSubmit={() => changeState("Restore", name)}>
    <p>Move the evacuated instances back to {name}, and let it take new instances. Running instances restart, except VMs with live migration.</p>
    <Loaded from={useInstances("all-projects=true")}>{(all) => <p>
      Moving back: <b>{listOf(all.filter((instance) => instance.evacuated_from === name && instance.location !== name).map(nameOf)) || "none"}</b></p>}</Loaded>
  </Dialog>;
}

export function MemberAction({ member }: { member: Member }): JSX.Element | null {
  const { name } = member;
  if (member.witness && member.status === "Online") return null;
  const obstacle = !member.reachable && "The member cannot be reached";
  // A member that is still evacuating or restoring offers both actions, because the operation may have been interrupted.
  return <>
    {member.status !== "Evacuated" && <Action needs="admin" obstacle={obstacle} onClick={() => openDialog(<EvacuateDialog name={name} />)}>Evacuate</Action>}
    {/^(Evacuat|Restor)/.test(member.status) && <Action needs="admin" obstacle={obstacle} onClick={() => openDialog(<RestoreDialog name={name} />)}>Restore to service</Action>}
  </>;
}
