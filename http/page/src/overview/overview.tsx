import type { Overview } from "../api/types";
import { Card, InstanceLink, Status } from "../components/basics";
import { UsageCard } from "../components/graphs";
import { Table } from "../components/table";
import { ago } from "../format";
import { MaintenanceCard } from "../members/maintenance";
import { Capacities, MemberTable } from "../members/members";
import { RecentEvents } from "../timeline/timeline";
import { Health } from "./health";
import { OtherProblems } from "./problems";
import { ProtectionTiles } from "./protection_tiles";

export function OverviewView({ overview }: { overview: Overview }): JSX.Element {
  const { members, operations, failures = [] } = overview;
  const hasOutage = members.some((member) => !member.reachable);
  return <>
    <Health overview={overview} />
    {overview.maintenance && <MaintenanceCard plan={overview.maintenance} />}
    <ProtectionTiles overview={overview} />
    {hasOutage && <RecentEvents />}
    <UsageCard path="/1.0/cluster/usage"><Capacities members={members.filter((member) => !member.witness)} /></UsageCard>
    <Card title="Members" actions={<a href="#/map">What if a member fails?</a>}><MemberTable members={members} pageSize={10} /></Card>
    {!hasOutage && <RecentEvents />}
    <OtherProblems overview={overview} />
    {operations.length > 0 && <Card title="Running operations"><Table rows={operations} keyOf={(operation) => operation.id} pageSize={10} columns={{
      Operation: (operation) => <Status tone="busy">{operation.description}</Status>,
      Member: (operation) => operation.member,
      Started: (operation) => ago(operation.since),
    }} /></Card>}
    {failures.length > 0 && <Card title="Failed in the last day"><Table rows={failures} keyOf={(failure) => failures.indexOf(failure)} columns={{
      Operation: (failure) => <><Status tone="bad">{failure.description}</Status><small>{failure.error}</small></>,
      Instance: ({ instance, project }) => instance && <InstanceLink to={{ name: instance, project: project || "default" }} />,
      Member: (failure) => failure.member,
      Time: (failure) => ago(failure.at),
    }} /></Card>}
    <small>Reported by {overview.seen_by}, muster {overview.version}</small>
  </>;
}
