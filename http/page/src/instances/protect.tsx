/** Turns on failover with the plan of `muster protect`, and shows its verdict. */
import { useState } from "react";

import { begin, change, finish, get, instancePath } from "../api/client";
import type { Config, Drill, InstanceSummary, Named, Verdict } from "../api/types";
import { Action, Card, Loaded, Notice, Status } from "../components/basics";
import { Dialog, openDialog, Select } from "../components/dialog";
import { VerdictStatus } from "../components/states";
import { duration, listOf, nameOf, subjectOf } from "../format";
import { useResource } from "../state/resources";
import { useRole } from "../state/session";
import { runForEach, runTask } from "../state/tasks";

interface Plan { config: Config; instances: [{ config: Config; exemption: string; obstacle: string }] }

export function ProtectDialog({ instances }: { instances: InstanceSummary[] }): JSX.Element {
  const [replicas, setReplicas] = useState(String(Math.max(1, ...instances.map((instance) => instance.replicas.length))));
  const planPath = (instance: Named): string => `${instancePath(instance, "/protection")}&replicas=${replicas}`;
  const preview = useResource<Plan>(!!instances[0] && planPath(instances[0]));
  const threshold = preview.data?.config["cluster.healing_threshold"];
  const needsAdmin = !useRole()("admin") && !!threshold;
  const protect = async (instance: InstanceSummary): Promise<void> => {
    const { config: serverConfig, instances: [{ config, exemption, obstacle }] } = await get<Plan>(planPath(instance));
    if (obstacle || exemption) throw new Error(obstacle || exemption);
    await change("PATCH", instancePath(instance), { config });
    if (threshold && Object.keys(serverConfig).length > 0) await change("PATCH", "/1.0", { config: serverConfig });
  };
  return <Dialog title={`Protect ${subjectOf(instances)}`} verb="Protect" isReady={!!preview.data && !needsAdmin} onSubmit={() => runForEach("Protect", instances, protect)}>
    {instances.length > 1 && <p><b>{listOf(instances.map(nameOf))}</b></p>}
    <p>Other members keep up-to-date replicas of the files. If an instance's member fails, the instance restarts from a replica, without the changes since the
      last sync. Each replica takes about as much disk space as the instance.</p>
    <Select label="Replicas" value={replicas} onChange={setReplicas} options={["1", "2", "3", "4", "5"]} />
    <small>So that no instance runs twice, a member stops its protected instances when it loses contact with the majority of the cluster.</small>
    <Loaded from={preview}>{() => threshold && (needsAdmin
      ? <Notice tone="bad">Failover is turned off in this cluster. Ask an administrator to set cluster.healing_threshold.</Notice>
      : <Notice tone="neutral">This also turns on failover for the cluster: a member counts as failed after {threshold} seconds of silence.</Notice>)}</Loaded>
  </Dialog>;
}

/** Drills one instance, or all protected instances. */
export function DrillAction({ instance }: { instance?: Named }): JSX.Element {
  const subject = instance ? nameOf(instance) : "all protected instances";
  const run = async (): Promise<void> => {
    const operation = await begin<{ drills: Drill[] }>("/1.0/cluster/drills", { name: instance?.name, project: instance?.project });
    runTask(`Drill ${subject}`, async () => {
      const { drills } = await finish(operation);
      const report = drills.map((drill) => `${nameOf(drill)}: ${drill.summary}`).join("\n");
      if (drills.some((drill) => drill.outcome !== "passed")) throw new Error(report);
      return report;
    });
  };
  return <Action needs="admin" onClick={() => openDialog(<Dialog title={`Drill ${subject}?`} verb="Run drill" onSubmit={run}>
    <p>A drill starts an isolated copy from a replica, checks that the copy comes up, and removes the copy. The instance itself keeps running.</p>
  </Dialog>)}>Run drill</Action>;
}

export function ProtectionCard({ instance }: { instance: InstanceSummary }): JSX.Element {
  const hasVerdict = !!instance.healing || instance.replicas.length > 0;
  const verdicts = useResource<{ instances: Verdict[] }>(hasVerdict && instancePath(instance, "/failover"), { pollMs: () => 5_000 });
  return <Card title="Protection" actions={instance.replicas.length > 0 && <DrillAction instance={instance} />}>
    {hasVerdict ? <Loaded from={verdicts}>{({ instances: [verdict] }) => verdict && <>
      <VerdictStatus of={verdict} />
      {!verdict.possible && verdict.replicas.every((replica) => replica.age_ms === undefined) && instance.healing === "replica" && <small>
        This is normal just after you protect an instance: muster chooses a member and copies the files by itself.</small>}
      {verdict.replicas.map(({ member, age_ms: age, problem }) => <small key={member}>
        Replica on {member}: {problem || `${duration(age ?? 0)} old`}</small>)}
    </>}</Loaded>
      : instance.application ? <Status tone="neutral">This instance belongs to an application, which decides whether a lost instance is replaced.</Status>
        : <Status tone="warning">Not protected: if {instance.location} fails, this instance is unavailable until that member returns.</Status>}
  </Card>;
}
