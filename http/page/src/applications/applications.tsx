import { change, url } from "../api/client";
import type { Application, Config, Named } from "../api/types";
import { Action, Card, Heading, InstanceLink, Loaded, MemberLink, Notice, Status, Tone } from "../components/basics";
import { openDialog } from "../components/dialog";
import { Table } from "../components/table";
import { capitalize, dateTime, nameOf, plural } from "../format";
import { useResource } from "../state/resources";
import { useProjectQuery } from "../state/session";
import { runTask } from "../state/tasks";
import { applicationPath, profilePath, RestartDialog, UndoDialog, UpdateDialog } from "./dialogs";

const tones: Record<string, Tone> = { complete: "good", served: "good", "rolling-out": "busy", failed: "bad", superseded: "neutral" };
const polling = { pollMs: (): number => 3_000 };  // health checks change the state without an event

function RolloutStatus({ state }: { state: string }): JSX.Element {
  return <Status tone={tones[state] ?? "warning"}>{state === "served" ? "Succeeded" : capitalize(state.replace("-", " "))}</Status>;
}

export function ApplicationsView(): JSX.Element {
  const empty = <>There are no applications. Create one with <code>incus profile set NAME application.image=IMAGE application.replicas=2</code></>;
  return <>
    <Heading title="Applications" note="Groups of identical instances, which muster keeps running and updates step by step." />
    <Card><Loaded from={useResource<Application[]>(`/1.0/applications?recursion=1&${useProjectQuery()}`, polling)}>{(all) =>
      <Table rows={all} keyOf={nameOf} empty={empty} columns={{
        Name: ({ name, project }) => <b><a href={url`#/application/${project}/${name}`}>{name}</a></b>,
        Rollout: (row) => <RolloutStatus state={row.state} />,
        Serving: (row) => `${row.serving} of ${row.replicas}`,
        Image: (row) => row.revisions.at(-1)?.image_name,
        Revision: (row) => row.revision,
        Project: (row) => row.project,
      }} />}</Loaded></Card>
  </>;
}

export function ApplicationView(named: Named): JSX.Element {
  const role = { needs: "operator", project: named.project } as const;
  const isPaused = /^(true|1|yes|on)$/i.test(useResource<{ config: Config }>(profilePath(named)).data?.config["application.paused"] ?? "");
  const pauseLabel = isPaused ? "Resume rollouts" : "Pause rollouts";
  const togglePause = (): void => runTask(pauseLabel, () => change("PATCH", profilePath(named), { config: { "application.paused": isPaused ? "" : "true" } }));
  return <Loaded from={useResource<Application>(applicationPath(named), polling)}>{(application) => {
    const revisions = [...application.revisions].reverse();
    const previous = revisions.slice(1).find((revision) => revision.outcome === "served");
    const serving = `${application.serving} of ${plural(application.replicas, "instance")} serving`;
    return <>
      <Heading title={named.name} note={<><RolloutStatus state={application.state} /> · {serving} · project {named.project}</>}>
        <Action {...role} onClick={togglePause}>{pauseLabel}</Action>
        <Action {...role} onClick={() => openDialog(<RestartDialog application={application} />)}>Restart</Action>
        <Action {...role} obstacle={!previous && "No earlier revision has succeeded"}
          onClick={() => previous && openDialog(<UndoDialog application={application} revision={previous} />)}>Undo last rollout</Action>
        <Action {...role} kind="primary" onClick={() => openDialog(<UpdateDialog application={application} />)}>Update or scale</Action>
      </Heading>
      {application.message && <Notice tone={application.state === "failed" ? "bad" : "warning"}>{application.message}</Notice>}
      <Card title="Instances"><Table rows={application.instances} keyOf={(row) => row.name} pageSize={10} columns={{
        Name: (row) => <InstanceLink to={{ ...named, name: row.name }} />,
        State: (row) => <Status tone={row.serving ? "good" : "warning"}>{row.serving ? "Serving" : capitalize(row.reason)}</Status>,
        Member: (row) => <MemberLink name={row.location} />,
        Revision: (row) => row.revision || "Unknown",
      }} /></Card>
      <Card title="Revisions"><Table rows={revisions} keyOf={(row) => row.number} columns={{
        Revision: (row) => <b>{row.number}{row === revisions[0] && " (latest)"}</b>,
        Outcome: (row) => <><RolloutStatus state={row.outcome} /><small>{row.failure}</small></>,
        Image: (row) => row.image_name,
        Changes: (row) => row.changes.join(", "),
        Created: (row) => dateTime(row.created_at),
        Actions: (row) => row !== revisions[0]
          && <Action {...role} onClick={() => openDialog(<UndoDialog application={application} revision={row} />)}>Roll back to this</Action>,
      }} /></Card>
    </>;
  }}</Loaded>;
}
