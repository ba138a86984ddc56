import type { Overview } from "../api/types";
import { Card, Heading, InstanceLink, Loaded, MemberLink, Status } from "../components/basics";
import { VerdictStatus } from "../components/states";
import { Table } from "../components/table";
import { duration, nameOf } from "../format";
import { DrillAction } from "../instances/protect";
import { useResource } from "../state/resources";
import { instancesHref } from "../state/route";
import { Coverage } from "./health";
import { ProtectionTiles } from "./protection_tiles";

export function ProtectionView(): JSX.Element {
  return <>
    <Heading title="Protection" note="A protected instance restarts on another member when its own member fails. A drill tests that on an isolated copy.">
      <DrillAction />
      <a className="button" href={instancesHref("unprotected")}>Show unprotected instances</a>
    </Heading>
    <Loaded from={useResource<Overview>("/1.0/cluster/overview", { pollMs: () => 5_000 })}>{(overview) => <>
      <ProtectionTiles overview={overview} />
      <Coverage overview={overview} />
      <Card title="Failover"><Table rows={overview.failover ?? []} keyOf={nameOf} pageSize={15} empty="No instance is protected." columns={{
        Instance: (verdict) => <InstanceLink to={verdict} />,
        Member: (verdict) => <MemberLink name={verdict.member} />,
        "If its member fails": (verdict) => <VerdictStatus of={verdict} />,
      }} />{(overview.protection?.protected ?? 0) > (overview.failover?.length ?? 0) && <small>
        The list is shortened, and begins with the problems. To see all instances, run <code>muster replica list</code>.</small>}</Card>
      <Card title="Replicas"><Table rows={[...overview.replicas ?? []].sort((a, b) => Number(b.late) - Number(a.late))} pageSize={15}
        keyOf={(replica) => `${nameOf(replica)} ${replica.on}`} empty="No instance has replicas." columns={{
          Instance: (replica) => <InstanceLink to={replica} />,
          "Replica on": (replica) => replica.on || "No member",
          Age: ({ late, age_ms: age, why }) => <>
            <Status tone={late ? "bad" : age === null || why ? "warning" : "good"}>{age === null ? "Not synced yet" : duration(age)}</Status>
            <small>{why}</small></>,
        }} /></Card>
      <Card title="Drills"><Table rows={overview.drills ?? []} keyOf={(drill) => `${nameOf(drill)} ${drill.kind} ${drill.vault}`} pageSize={15}
        empty="No drill has run yet." columns={{
          Instance: (drill) => <InstanceLink to={drill} />,
          Drill: (drill) => drill.vault ? `${drill.kind} from ${drill.vault}` : drill.kind,
          Result: ({ outcome, summary, remarks }) => <>
            <Status tone={outcome === "passed" ? "good" : outcome === "failed" ? "bad" : "warning"}>{summary}</Status><small>{remarks.join("; ")}</small></>,
        }} /></Card>
    </>}</Loaded>
  </>;
}
