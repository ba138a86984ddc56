/** Starts, stops, moves and deletes one or several instances. */
import { useState } from "react";

import { change, get, instancePath, url } from "../api/client";
import type { Instance, InstanceSummary } from "../api/types";
import { Action, Loaded, Notice } from "../components/basics";
import { Checkbox, Dialog, openDialog, Select, Values } from "../components/dialog";
import { listOf, nameOf, plural, subjectOf } from "../format";
import { Loadable, useResource } from "../state/resources";
import { runForEach } from "../state/tasks";
import { ProtectDialog } from "./protect";

interface Selection { instances: InstanceSummary[] }

const shutdownTimeoutS = 120;

function isActive(instance: InstanceSummary): boolean {
  return instance.status === "Running" || instance.status === "Frozen";
}

function setState(instance: InstanceSummary, action: string, force = false): Promise<unknown> {
  return change("PUT", instancePath(instance, "/state"), { action, force, timeout: shutdownTimeoutS });
}

function Names({ instances }: Selection): JSX.Element | null {
  return instances.length > 1 ? <p><b>{listOf(instances.map(nameOf))}</b></p> : null;
}

function Caveat({ instances, text }: Selection & { text: string }): JSX.Element | null {
  return instances.length > 0 ? <Notice tone="warning">{text}: {listOf(instances.map(nameOf))}</Notice> : null;
}

function StopDialog({ instances, verb }: Selection & { verb: "Stop" | "Restart" }): JSX.Element {
  const ephemeral = instances.filter((instance) => instance.ephemeral && verb === "Stop");
  return <Dialog title={`${verb} ${subjectOf(instances)}?`} verb={verb} isDestructive={ephemeral.length > 0}
    onSubmit={(value) => runForEach(verb, instances, (instance) => setState(instance, verb.toLowerCase(), !!value("force")))}>
    <Names instances={instances} />
    <p>Running programs end, and open connections are lost. An instance gets {shutdownTimeoutS} seconds to shut down cleanly.</p>
    <Caveat instances={ephemeral} text="An ephemeral instance is deleted with its files when it stops" />
    <Checkbox name="force" label="Force it at once, which loses unsaved data" />
  </Dialog>;
}

/** Returns the members that can take an instance now. */
export function useTargets(): Loadable<string[]> {
  const { data, error } = useResource<{ server_name: string; status: string; witness?: boolean }[]>("/1.0/cluster/members?recursion=1");
  return { error, data: data?.filter((member) => member.status === "Online" && !member.witness).map((member) => member.server_name) };
}

function MoveDialog({ instances }: Selection): JSX.Element {
  const targets = useTargets();
  const names = targets.data?.filter((name) => instances.some((instance) => instance.location !== name)) ?? [];
  const [target, setTarget] = useState("");
  const restarting = instances.filter((instance) => isActive(instance) && instance.location !== target);
  const move = (value: Values): void => runForEach("Move", instances, async (instance) => instance.location === value("target")
    || change("POST", instancePath(instance) + url`&target=${value("target")}`, { migration: true, live: isActive(instance) }));
  return <Dialog title={`Move ${subjectOf(instances)}`} verb="Move" isReady={!!targets.data} onSubmit={move}>
    <Names instances={instances} />
    <p>Now on {listOf([...new Set(instances.map((instance) => instance.location))])}. Files and snapshots move along.</p>
    <Loaded from={targets}>{() => <Select label="Move to" name="target" required value={target} onChange={setTarget}
      options={[["", names.length > 0 ? "Choose a member" : "No other member is available"], ...names]} />}</Loaded>
    <Caveat instances={restarting.filter((instance) => instance.type === "container")} text="A running container restarts" />
    <Caveat instances={restarting.filter((instance) => instance.type !== "container")} text="A running VM restarts, unless it has migration.stateful" />
  </Dialog>;
}

async function remove(instance: InstanceSummary, mayStop: boolean): Promise<void> {
  if (isActive(instance) && mayStop) {
    const { expanded_config: config } = await get<Instance>(instancePath(instance));
    if (/^(true|1|yes|on)$/i.test(config["security.protection.delete"] ?? "")) throw new Error("The instance has security.protection.delete, and keeps running.");
    await setState(instance, "stop", true);
    if (instance.ephemeral) return;
  }
  await change("DELETE", instancePath(instance));
}

function DeleteDialog({ instances }: Selection): JSX.Element {
  const [first] = instances;
  const snapshots = useResource<string[]>(instances.length === 1 && !!first && instancePath(first, "/snapshots")).data;
  const running = instances.filter(isActive);
  const submit = (): void => {
    runForEach("Delete", instances, (instance) => remove(instance, running.some(({ id }) => id === instance.id)));
    if (location.hash.startsWith("#/instance/")) location.hash = "#/instances";
  };
  return <Dialog title={`Delete ${subjectOf(instances)}?`} verb="Delete" isDestructive onSubmit={submit}>
    <Names instances={instances} />
    <p>You will lose all files on the root disk, {snapshots ? plural(snapshots.length, "snapshot") : "all snapshots"}, and any replicas and local backups.
      Attached storage volumes and backups in vaults are kept.</p>
    <Caveat instances={running} text="A running instance is stopped by force" />
    <Caveat instances={instances.filter((instance) => instance.application)} text="An application replaces its deleted instances" />
    <small>For up to an hour, an administrator can usually bring an instance back with <code>muster undelete</code>.</small>
  </Dialog>;
}

/** The buttons for instances that the user may operate. Each button applies to the instances that are in a suitable state. */
export function InstanceActions({ instances, isCompact }: Selection & { isCompact?: boolean }): JSX.Element {
  const active = instances.filter(isActive);
  const startable = instances.filter((instance) => ["Stopped", "Frozen", "Error"].includes(instance.status));
  const unprotected = instances.filter((instance) => !instance.healing && !instance.application);
  const obstacle = instances.every((instance) => instance.status === "Unreachable") && "The member cannot be reached";
  const role = { needs: "operator", project: instances[0]?.project, obstacle } as const;
  const start = (): void => runForEach("Start", startable, (instance) => setState(instance, instance.status === "Frozen" ? "unfreeze" : "start"));
  return <>
    {startable.length > 0 && <Action {...role} onClick={start}>Start</Action>}
    {active.length > 0 && <Action {...role} onClick={() => openDialog(<StopDialog verb="Stop" instances={active} />)}>Stop</Action>}
    {!isCompact && <>
      {active.length > 0 && <Action {...role} onClick={() => openDialog(<StopDialog verb="Restart" instances={active} />)}>Restart</Action>}
      {instances[0]?.location !== "none" && <Action {...role} onClick={() => openDialog(<MoveDialog instances={instances} />)}>Move</Action>}
      {unprotected.length > 0 && <Action {...role} onClick={() => openDialog(<ProtectDialog instances={unprotected} />)}>Protect</Action>}
      <Action {...role} kind="danger" onClick={() => openDialog(<DeleteDialog instances={instances} />)}>Delete</Action>
    </>}
  </>;
}
