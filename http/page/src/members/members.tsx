import { url } from "../api/client";
import type { Capacity, MaintenancePlan, Member, Overview } from "../api/types";
import { Action, Card, Facts, Heading, InstanceLink, MemberLink, Notice } from "../components/basics";
import { openDialog } from "../components/dialog";
import { UsageCard, useUsage } from "../components/graphs";
import { BytesMeter, CpuMeter, MemberStatus, roleOf } from "../components/states";
import { Table } from "../components/table";
import { bytes, cpus, listOf, nameOf, sum } from "../format";
import { useResource } from "../state/resources";
import { instancesHref } from "../state/route";
import { useRole } from "../state/session";
import { MemberAction } from "./dialogs";
import { AddMemberDialog, PendingJoins } from "./joining";
import { MaintenanceCard, MaintenanceDialog } from "./maintenance";

export function Capacities({ members }: { members: Member[] }): JSX.Element {
  const total = (kind: "cpu" | "memory" | "storage"): Capacity =>
    ({ used: sum(members, (member) => member[kind]?.used ?? 0), total: sum(members, (member) => member[kind]?.total ?? 0) });
  const silent = members.filter((member) => !member.memory).map((member) => member.name);
  return <>
    <div className="capacities">
      <div><h3>CPU now</h3><CpuMeter of={total("cpu")} /></div>
      <div><h3>Memory now</h3><BytesMeter of={total("memory")} /></div>
      <div><h3>Local storage</h3><BytesMeter of={total("storage")} /></div>
    </div>
    {silent.length > 0 && <small>{listOf(silent)} did not answer, so the totals are incomplete.</small>}
  </>;
}

function InstanceCount({ of }: { of: Member }): JSX.Element {
  return <a href={instancesHref(`on ${of.name}`)}>{of.reachable ? `${of.instances_running} of ${of.instances} running` : `${of.instances} unreachable`}</a>;
}

export function MemberTable({ members, pageSize }: { members: Member[]; pageSize: number }): JSX.Element {
  const isFine = (member: Member): number => Number(member.reachable && member.status === "Online");
  const rows = members.length > pageSize ? [...members].sort((a, b) => isFine(a) - isFine(b)) : members;
  return <Table rows={rows} keyOf={(member) => member.name} pageSize={pageSize} columns={{
    Name: (member) => <><b><MemberLink name={member.name} /></b> <span className="muted">{roleOf(member)}</span></>,
    State: (member) => <MemberStatus of={member} />,
    Instances: (member) => <InstanceCount of={member} />,
    CPU: (member) => <CpuMeter of={member.cpu} />,
    Memory: (member) => <BytesMeter of={member.memory} />,
    Storage: (member) => <BytesMeter of={member.storage} />,
    Actions: useRole()("admin") && ((member) => <MemberAction member={member} />),
  }} />;
}

export function MembersView({ overview }: { overview: Overview }): JSX.Element {
  // Only an admin can read the output of the plan's command, and a plan that has ended.
  const plan = useResource<MaintenancePlan>(useRole()("admin") && "/1.0/cluster/maintenance").data ?? overview.maintenance;
  return <>
    <Heading title="Members" note="The servers of this cluster. Evacuate a member before you shut it down.">
      <Action needs="admin" obstacle={!!overview.maintenance && "Finish or cancel the current maintenance first"}
        onClick={() => openDialog(<MaintenanceDialog members={overview.members} />)}>Rolling maintenance</Action>
      <Action needs="admin" kind="primary" onClick={() => openDialog(<AddMemberDialog />)}>Add member</Action>
    </Heading>
    {plan && <MaintenanceCard plan={plan} />}
    <PendingJoins />
    <Card>
      <MemberTable members={overview.members} pageSize={100} />
      <small>The role does not affect where instances run. A change needs a majority of the voters, called the quorum, and the leader is one of them.
        Stand-bys and spares replace voters that fail.</small>
    </Card>
  </>;
}

export function MemberView({ overview, name }: { overview: Overview; name: string }): JSX.Element {
  const member = overview.members.find((candidate) => candidate.name === name);
  const path = url`/1.0/cluster/members/${name}/usage`;
  const busiest = [...useUsage(!!member?.reachable && path).data?.instances ?? []].sort((a, b) => b.cpu - a.cpu);
  if (!member) return <Notice tone="bad">The cluster has no member "{name}".</Notice>;
  return <>
    <Heading title={name} note={<><MemberStatus of={member} />{member.reachable && ` · ${member.message}`}</>}>
      <a className="button" href={url`#/timeline?object=${name}`}>Events</a>
      <a className="button" href={url`#/map?${name}`}>What if it fails?</a>
      <MemberAction member={member} />
    </Heading>
    <Card><Facts rows={{
      Address: member.address, Role: roleOf(member), "Failure domain": member.failure_domain, Version: member.version,
      Instances: <InstanceCount of={member} />, "Load average": typeof member.load === "number" && `${member.load}\u00a0% of its CPUs`,
    }} /></Card>
    {member.reachable ? <UsageCard path={path}><Capacities members={[member]} /></UsageCard>
      : <Notice tone="neutral">Each member keeps its own usage history, so the graphs return with the member.</Notice>}
    {busiest.length > 0 && <Card title="Busiest instances"><Table rows={busiest} keyOf={nameOf} pageSize={10} columns={{
      Instance: (row) => <InstanceLink to={row} />,
      CPUs: (row) => cpus(row.cpu),
      Memory: (row) => bytes(row.memory),
      Disk: (row) => `${bytes(row.disk_read + row.disk_written)}/s`,
      Network: (row) => `${bytes(row.network_received + row.network_sent)}/s`,
    }} /></Card>}
  </>;
}
