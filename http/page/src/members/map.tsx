import { useEffect, useMemo, useRef, useState } from "react";

import type { InstanceSummary, Member, Overview } from "../api/types";
import { Card, Empty, Heading, Icon, Loaded, Toggle } from "../components/basics";
import { BytesMeter, MemberStatus, roleOf, toneOf } from "../components/states";
import { EvacuationReport, LossReport, useEvacuation, useLoss } from "../components/what_if";
import { listOf, nameOf, parseName, plural } from "../format";
import { decode, instanceHref, instancesHref, route, setQuery } from "../state/route";
import { useInstances } from "../state/session";
import { useStore } from "../state/store";
import { MemberAction } from "./dialogs";

function groupBy<T>(items: T[], keysOf: (item: T) => string[]): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) for (const key of keysOf(item)) groups.get(key)?.push(item) ?? groups.set(key, [item]);
  return groups;
}

function Chips({ of, noun, shownMax, moreHref }: { of: InstanceSummary[]; noun: "instance" | "replica"; shownMax: number; moreHref: string }): JSX.Element {
  return <div className="chips">
    <small>{plural(of.length, noun)}</small>
    {of.slice(0, shownMax).map((instance) => <a key={instance.id} className={`chip ${noun}`} href={instanceHref(instance)} title={`${instance.status} on ${instance.location}`}>
      {noun === "instance" && <span className={`status ${toneOf(instance)}`}><Icon name={toneOf(instance)} /></span>}
      {nameOf(instance)}
      {noun === "instance" && instance.healing && <Icon name="protection" />}
    </a>)}
    {of.length > shownMax && <a className="chip" href={moreHref}>{of.length - shownMax} more</a>}
  </div>;
}

export function MapView({ overview }: { overview: Overview }): JSX.Element {
  const selection = decode(useStore(route).query);
  const [scenario, setScenario] = useState("loss");
  const panel = useRef<HTMLDivElement>(null);
  useEffect(() => void (selection && panel.current?.scrollIntoView({ block: "nearest" })), [selection]);
  const instances = useInstances("all-projects=true");
  const hosted = useMemo(() => groupBy(instances.data ?? [], (instance) => [instance.location]), [instances.data]);
  const replicated = useMemo(() => groupBy(instances.data ?? [], (instance) => instance.replicas), [instances.data]);
  const selected = overview.members.find((member) => member.name === selection);
  const isEvacuation = !!selected && scenario === "evacuation";
  const loss = useLoss(!isEvacuation && selection);
  const evacuation = useEvacuation(isEvacuation && selection);
  const moves = evacuation.data?.steps.map((step) => ({ ...parseName(step.name), to: step.to })) ?? loss.data?.failover.filter((verdict) => verdict.possible) ?? [];
  const arrivals = groupBy(moves, (move) => [move.to]);
  const domains = groupBy(overview.members, (member) => [member.failure_domain ?? "default"]);
  const shownMax = overview.members.length > 12 ? 4 : 20;
  const selector = (value: string): JSX.IntrinsicElements["button"] =>
    ({ "aria-pressed": value === selection, onClick: () => setQuery(value === selection ? "" : encodeURIComponent(value)) });

  const card = (member: Member): JSX.Element => <div key={member.name} className={`card member ${member === selected || loss.data?.lost.includes(member.name) ? "selected" : ""}`}>
    <div className="heading"><div><button {...selector(member.name)}>{member.name}</button> <span className="muted">{roleOf(member)}</span></div><MemberStatus of={member} /></div>
    {member.memory && <div><small>Memory</small><BytesMeter of={member.memory} /></div>}
    <Chips of={hosted.get(member.name) ?? []} noun="instance" shownMax={shownMax} moreHref={instancesHref(`on ${member.name}`)} />
    <Chips of={replicated.get(member.name) ?? []} noun="replica" shownMax={shownMax} moreHref="#/protection" />
    {!selection && <span className="hint" aria-hidden="true">Preview its failure →</span>}
    {arrivals.has(member.name) && <p className="arrivals">Would take {listOf(arrivals.get(member.name)?.map(nameOf) ?? [], shownMax)}</p>}
  </div>;

  return <>
    <Heading title="Map" note={<>Where instances and their replicas are. <Icon name="protection" /> marks a protected instance.</>} />
    <div className="map">
      <div className="scenario" ref={panel} aria-live="polite">
        <Card title={selection ? `What if ${selection.replace(/^domain=/, "all of ")} ${isEvacuation ? "is evacuated" : "fails"}?` : "What if a member fails?"}
          actions={selected && <Toggle label="Scenario" options={{ loss: "Failure", evacuation: "Evacuation" }} value={scenario} onChange={setScenario} />}>
          {!selection ? <Empty>Select a member to preview its failure or evacuation. The preview changes nothing.</Empty>
            : isEvacuation ? <Loaded from={evacuation}>{(plan) => <EvacuationReport plan={plan} />}</Loaded>
              : <Loaded from={loss}>{(report) => <LossReport loss={report} instances={instances.data ?? []} />}</Loaded>}
          {isEvacuation && <div className="buttons"><MemberAction member={selected} /></div>}
        </Card>
      </div>
      <div className="domains"><Loaded from={instances}>{() => [...domains].map(([domain, members]) => <section key={domain} className="domain">
        <div className="heading">
          <h2><span className="muted">Failure domain</span> {domain || "default"}</h2>
          {domains.size > 1 && <button {...selector(`domain=${domain}`)}>Preview its failure</button>}
        </div>
        <div className="members">{members.map(card)}</div>
      </section>)}</Loaded></div>
    </div>
  </>;
}
