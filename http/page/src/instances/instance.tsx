import { ReactNode } from "react";

import { getText, instancePath } from "../api/client";
import type { Instance, InstanceSummary, Named } from "../api/types";
import { InstanceBackups } from "../backups/backups";
import { Card, Empty, Facts, Heading, Loaded, MemberLink, Notice } from "../components/basics";
import { UsageCard } from "../components/graphs";
import { InstanceStatus, typeName } from "../components/states";
import { bytes, capitalize, dateTime, isSet } from "../format";
import { useResource } from "../state/resources";
import { instanceHref } from "../state/route";
import { useRole, useWarnings } from "../state/session";
import { InstanceEvents } from "../timeline/timeline";
import { InstanceActions } from "./actions";
import { LimitsCard, rootDiskOf } from "./limits";
import { ProtectionCard } from "./protect";
import { Session } from "./session";
import { Snapshots } from "./snapshots";

interface State {
  started_at: string;
  processes: number;
  memory: { usage: number };
  disk: Record<string, { usage: number }> | null;
  network: Record<string, { addresses: { address: string; scope: string }[] }> | null;
}

function stateFacts(state: State): Record<string, ReactNode> {
  const addresses = Object.values(state.network ?? {}).flatMap((nic) => nic.addresses).filter(({ scope }) => scope === "global");
  const disk = state.disk?.["root"]?.usage ?? 0;
  return {
    Addresses: addresses.map(({ address }) => address).join(", ") || "None",
    Started: isSet(state.started_at) && dateTime(state.started_at),
    "Memory in use": state.memory.usage > 0 && bytes(state.memory.usage),
    "Disk in use": disk > 0 && bytes(disk),
    Processes: state.processes > 0 && state.processes,
  };
}

function Problems({ summary, instance }: { summary: InstanceSummary; instance: Instance }): JSX.Element {
  const root = rootDiskOf(instance)?.[1];
  const ofPool = useWarnings(`/1.0/storage-pools/${root?.["pool"]}`).filter((warning) => root?.["size"] || warning.kind !== "size_not_enforced");
  const own = useWarnings(`/1.0/instances/${summary.name}`, summary.project).filter((warning) => warning.status === "new");
  return <>
    {summary.status === "Unreachable" && <Notice tone="bad">
      The member {summary.location} cannot be reached. {summary.healing ? "The instance fails over by itself if it can." : "The instance is unavailable until that member returns."}
      {summary.replicas.length > 0 && <> To use a replica by hand, an administrator makes sure that the member is off, and
        runs <code>muster replica promote {summary.name} --project {summary.project}</code></>}
    </Notice>}
    {[...own, ...ofPool.filter((warning) => [warning.location, "none"].includes(summary.location))].map((warning) =>
      <Notice key={warning.uuid} tone="warning">{warning.title ?? warning.type}: {warning.last_message}</Notice>)}
  </>;
}

function About({ summary }: { summary: InstanceSummary }): JSX.Element {
  const state = useResource<State>(summary.status === "Running" && instancePath(summary, "/state"), { pollMs: () => 10_000 });
  return <Loaded from={useResource<Instance>(instancePath(summary))}>{(instance) => <>
    <Problems summary={summary} instance={instance} />
    <div className="columns"><ProtectionCard instance={summary} /><LimitsCard summary={summary} instance={instance} /></div>
    <UsageCard path={instancePath(summary, "/usage")} />
    <Card title="Details">
      <Facts rows={{
        ...(state.error ? { State: state.error.message } : state.data && stateFacts(state.data)),
        Networks: Object.values(instance.expanded_devices).flatMap((device) => device["network"] ?? device["parent"] ?? []).join(", "),
        Image: instance.config["image.description"], Profiles: instance.profiles.join(", "), Created: dateTime(instance.created_at),
        Placement: instance.config["volatile.placement"] ?? "Moved or restored to this member", Description: summary.description,
      }} />
      <details><summary>Configuration and devices, including those of profiles</summary><pre tabIndex={0}>{[
        ...Object.entries(instance.expanded_config).map(([key, value]) => `${key}: ${value}`),
        ...Object.entries(instance.expanded_devices).map(([name, device]) => `device ${name}: ${Object.entries(device).map((pair) => pair.join("=")).join(" ")}`),
      ].join("\n")}</pre></details>
    </Card>
  </>}</Loaded>;
}

function Log({ instance }: { instance: Named }): JSX.Element {
  return <Card title="Console log"><Loaded from={useResource(instancePath(instance, "/console"), { load: getText, pollMs: () => 10_000 })}>{(text) =>
    text ? <pre tabIndex={0}>{text.replace(/\x1b\[[\d;?]*[A-Za-z]/g, "")}</pre> : <Empty>The console log is empty.</Empty>}</Loaded></Card>;
}

export function InstanceView({ name, project, tab }: Named & { tab: string }): JSX.Element {
  const hasRole = useRole();
  return <Loaded from={useResource<InstanceSummary>(`${instancePath({ name, project })}&summary=true`)}>{(instance) => {
    const session = (kind: "terminal" | "console" | "screen"): ReactNode => hasRole("user", project)
      && (instance.status === "Running" ? <Session instance={instance} kind={kind} /> : <Card><Empty>The {kind} is available while the instance runs.</Empty></Card>);
    const tabs = new Map<string, ReactNode>(Object.entries({
      "": <About summary={instance} />,
      snapshots: <Snapshots instance={instance} />,
      backups: hasRole("admin") && <InstanceBackups instance={instance} />,
      events: <InstanceEvents name={name} project={project} />,
      screen: instance.type === "virtual-machine" && session("screen"),
      terminal: session("terminal"),
      console: session("console"),
      log: hasRole("user", project) && <Log instance={instance} />,
    }).filter(([, content]) => content));
    const shown = tabs.has(tab) ? tab : "";
    return <>
      <Heading title={name} note={<><InstanceStatus of={instance} /> · {typeName(instance.type)} on <MemberLink name={instance.location} /> · project {project}</>}>
        <InstanceActions instances={[instance]} />
      </Heading>
      <nav className="tabs" aria-label="Instance">{[...tabs.keys()].map((id) =>
        <a key={id} href={instanceHref(instance, id)} aria-current={id === shown && "page"}>{capitalize(id || "about")}</a>)}</nav>
      <div className="stack" key={`${instance.id} ${shown}`}>{tabs.get(shown)}</div>
    </>;
  }}</Loaded>;
}
