import { useState } from "react";

import { change, url } from "../api/client";
import type { BackupSummary, Named, Overview, Vault } from "../api/types";
import { Action, Card, Command, Facts, Heading, InstanceLink, Loaded, Notice, Status } from "../components/basics";
import { openDialog } from "../components/dialog";
import { Table } from "../components/table";
import { ago, dateTime, isSet, nameOf, parseName, plural } from "../format";
import { loadOnce, useResource } from "../state/resources";
import { useOverview, useRole } from "../state/session";
import { runTask } from "../state/tasks";
import { Backup, RestoreDialog, VaultOutput } from "./restore";

function stateOf(vault: Vault): JSX.Element {
  if (vault.error || vault.check_error) return <Status tone="bad">{vault.error ? "The last run failed" : "Verification failed"}</Status>;
  if (vault.resting) return <Status tone="warning">Paused</Status>;
  return isSet(vault.saved_at) ? <Status tone="good">The last run succeeded</Status> : <Status tone="warning">No complete backup yet</Status>;
}

function BackupTable({ vault, instance }: { vault: Vault; instance?: Named }): JSX.Element {
  const [text, setText] = useState("");
  // Listing opens the repository, so events do not refresh the list. The fragment makes a finished run reload it.
  const backups = useResource<Backup[]>(url`/1.0/vaults/${vault.name}/backups#${vault.saved_at}${vault.error}`, loadOnce);
  const isWanted = (backup: Backup): boolean => instance ? backup.current_name === `${instance.project}/${instance.name}`
    : backup.name !== "records" && `${backup.name} ${backup.current_name}`.toLowerCase().includes(text.trim().toLowerCase());
  return <Loaded from={backups}>{(all) => <>
    {!instance && <input type="search" aria-label={`Search ${vault.name}`} placeholder="Search backups by name" value={text} onChange={(event) => setText(event.target.value)} />}
    <Table rows={all.filter(isWanted).sort((a, b) => Date.parse(b.created_at) - Date.parse(a.created_at))} keyOf={(backup) => backup.id} pageSize={15}
      empty={instance ? "This vault has no backup of this instance." : "No backups found."} columns={{
      "Backup of": (backup) => <b>{nameOf(parseName(backup.name))}</b>,
      Taken: (backup) => dateTime(backup.created_at),
      Original: ({ name, current_name: current, own_cluster: isOwn }) =>
        current ? (current === name ? "Exists" : `Renamed to ${nameOf(parseName(current))}`) : isOwn ? "Deleted" : "In another cluster",
      Actions: (backup) => <Action needs="admin" onClick={() => openDialog(<RestoreDialog vault={vault.name} backup={backup} />)}>Restore</Action>,
    }} />
  </>}</Loaded>;
}

function VaultCard({ vault, instance }: { vault: Vault; instance?: Named }): JSX.Element {
  const run = (title: string, action: string): void =>
    runTask(title, async () => (await change<VaultOutput>("POST", url`/1.0/vaults/${vault.name}/${action}`, {})).told?.join("\n"));
  const actions = !instance && <>
    <Action needs="admin" onClick={() => run(`Verify a backup in ${vault.name}`, "check")}>Verify</Action>
    <Action needs="admin" onClick={() => run(`Back up to ${vault.name}`, "run")}>Back up now</Action>
  </>;
  return <Card title={`Vault ${vault.name}`} actions={actions}>
    {!instance && <Facts rows={{
      State: stateOf(vault), "Last complete backup": ago(vault.saved_at), "Last verified": ago(vault.restorable_at),
      Schedule: vault.config["every"] === "never" ? "Manual backups only" : `Every ${vault.config["every"] ?? "1d"}`, Location: vault.config["to"],
    }} />}
    {[vault.error, vault.check_error].map((error, n) => error && <Notice key={n} tone="bad">{error}</Notice>)}
    {useRole()("admin") && <BackupTable vault={vault} instance={instance} />}
  </Card>;
}

function Vaults({ overview: { vaults = [] }, instance }: { overview: Overview; instance?: Named }): JSX.Element {
  return vaults.length > 0 ? <>{vaults.map((vault) => <VaultCard key={vault.name} vault={vault} instance={instance} />)}</>
    : <Card title="No vault is set up">
      <p>Replicas and snapshots do not help when the whole cluster is lost. To make daily backups, run a command like this on any member, and store the key that it prints:</p>
      <Command text="muster vault create nas --to /mnt/nas/muster" />
    </Card>;
}

export function InstanceBackups({ instance }: { instance: Named }): JSX.Element {
  return <Loaded from={useOverview()}>{(overview) => <Vaults overview={overview} instance={instance} />}</Loaded>;
}

function Unsaved({ summary: { instances, saved, unsaved } }: { summary: BackupSummary }): JSX.Element {
  const unlisted = instances - saved - unsaved.length;
  return <Notice tone={saved < instances ? "warning" : "good"}>
    {saved} of {plural(instances, "instance")} backed up.
    {unsaved.map((instance, n) => <span key={nameOf(instance)}>{n ? ", " : " Without a backup: "}<InstanceLink to={instance} /></span>)}
    {unlisted > 0 && ` and ${unlisted} more`}
  </Notice>;
}

export function BackupsView({ overview }: { overview: Overview }): JSX.Element {
  return <>
    <Heading title="Backups" note="A vault keeps encrypted backups outside the cluster." />
    {overview.backup_summary && !!overview.vaults?.length && <Unsaved summary={overview.backup_summary} />}
    <Vaults overview={overview} />
  </>;
}
