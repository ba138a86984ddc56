/** Shows the answers of `muster what-if`. */
import { url } from "../api/client";
import type { InstanceSummary, Verdict } from "../api/types";
import { listOf, nameOf, parseName, plural } from "../format";
import { Loadable, useResource } from "../state/resources";
import { InstanceLink, Notice, Status } from "./basics";
import { VerdictStatus } from "./states";
import { Table } from "./table";

export interface Loss {
  lost: string[];
  voters: number;
  left: number;
  quorum: boolean;
  roles: { name: string; before: string; after: string }[];
  instances: { name: string }[];
  fenced: string[];
  failover: Verdict[];
}

export interface Evacuation { steps: { name: string; to: string; running: boolean; live: boolean; force: boolean; must_move: boolean; why: string }[] }

/** @param lost the name of a member, or "domain=NAME" */
export function useLoss(lost: string | false): Loadable<Loss> {
  return useResource(!!lost && url`/1.0/cluster/what-if?lose=${lost}`, { pollMs: () => 10_000 });
}

export function useEvacuation(member: string | false): Loadable<Evacuation> {
  return useResource(!!member && url`/1.0/cluster/what-if?evacuate=${member}`);
}

export function LossReport({ loss, instances }: { loss: Loss; instances: InstanceSummary[] }): JSX.Element {
  const replaceable = new Set(instances.filter((instance) => instance.application && loss.quorum).map(({ project, name }) => `${project}/${name}`));
  const verdicts = new Map(loss.failover.map((verdict) => [`${verdict.project}/${verdict.name}`, verdict]));
  const rows = loss.instances.map(({ name }) => ({ name, verdict: verdicts.get(name) })).sort((a, b) => Number(!!a.verdict?.possible) - Number(!!b.verdict?.possible));
  const saved = rows.filter((row) => row.verdict?.possible).length;
  const promoted = loss.roles.filter((role) => role.before !== role.after && !loss.lost.includes(role.name));
  return <>
    <Notice tone={!loss.quorum ? "bad" : saved < rows.length ? "warning" : "good"}>
      <b>{saved} of {plural(rows.length, "instance")} would fail over.</b>{" "}
      The cluster would {loss.quorum ? "keep its" : "have no"} quorum, with {loss.left} of {plural(loss.voters, "voter")} left.
      {promoted.map((role) => ` ${role.name} would become a ${role.after}.`)}
      {loss.fenced.length > 0 && ` The other members would stop their protected instances: ${listOf(loss.fenced.map(parseName).map(nameOf))}.`}
    </Notice>
    <Table rows={rows} keyOf={(row) => row.name} pageSize={10} empty="No instances are affected." columns={{
      Instance: (row) => <InstanceLink to={parseName(row.name)} />,
      Outcome: ({ name, verdict }) => verdict ? <VerdictStatus of={verdict} />
        : replaceable.has(name) ? <Status tone="neutral">Its application starts a replacement, if that needs no data from this member</Status>
          : <Status tone="warning">Not protected: unavailable until its member returns</Status>,
    }} />
  </>;
}

export function EvacuationReport({ plan }: { plan: Evacuation }): JSX.Element {
  const steps = [...plan.steps].sort((a, b) => Number(!!a.to) - Number(!!b.to));
  return <Table rows={steps} keyOf={(step) => step.name} pageSize={10} empty="The member has no instances." columns={{
    Instance: (step) => nameOf(parseName(step.name)),
    Outcome: (step) => <>
      {step.to ? <Status tone="good">Moves to {step.to}{step.running && (step.live ? ", live if possible" : " and restarts")}</Status> : step.must_move ? <Status tone="bad">Cannot move</Status>
        : <Status tone={step.running ? "warning" : "neutral"}>{!step.running ? "Stays" : step.force ? "Is stopped by force" : "Stops"}</Status>}
      <small>{step.to ? step.why.split(";")[0] ?? "" : step.why}</small>
    </>,
  }} />;
}
