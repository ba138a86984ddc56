import { useMemo, useState } from "react";

import type { InstanceSummary } from "../api/types";
import { Card, Heading, Icon, Loaded, MemberLink } from "../components/basics";
import { InstanceStatus, typeName } from "../components/states";
import { Table } from "../components/table";
import { nameOf } from "../format";
import { decode, instanceHref, route, setQuery } from "../state/route";
import { useInstances, useProjectQuery, useRole } from "../state/session";
import { useStore } from "../state/store";
import { InstanceActions } from "./actions";
import { LaunchAction } from "./launch";

interface Indexed { instance: InstanceSummary; words: string; order: string }

/** Names the setting. Whether a failover would succeed now is the verdict on the instance's page. */
function protectionOf({ healing, replicas, application }: InstanceSummary): string {
  if (healing === "replica") return replicas.length > 0 ? `Replica on ${replicas.join(", ")}` : "No replica yet";
  if (healing) return healing === "recreate" ? "From its image" : "Shared storage";
  return application ? "By its application" : "Unprotected";
}

function buildIndex(instances: InstanceSummary[]): Indexed[] {
  return instances.map((instance) => ({
    order: instance.name.toLowerCase().replace(/\d+/g, (digits) => digits.padStart(9, "0")),  // c2 comes before c10
    instance, words: [instance.name, instance.project, instance.status, instance.location, instance.description, typeName(instance.type)].join(" ").toLowerCase(),
  })).sort((a, b) => a.order < b.order ? -1 : Number(a.order > b.order));
}

/** Every word must match. "on n2" selects the instances of a member, and "protected" and "unprotected" select by protection. */
function search(index: Indexed[], text: string): InstanceSummary[] {
  const [phrase = "", member] = /(?:^|\s)on (\S+)/.exec(text) ?? [];
  const wanted = text.replace(phrase, "").toLowerCase().split(/\s+/);
  return index.filter(({ instance, words }) => (!member || instance.location === member) && wanted.every((word) =>
    word === "protected" ? instance.healing : word === "unprotected" ? !instance.healing && !instance.application : words.includes(word))).map(({ instance }) => instance);
}

function InstanceTable({ instances }: { instances: InstanceSummary[] }): JSX.Element {
  const hasRole = useRole();
  const text = decode(useStore(route).query);
  const index = useMemo(() => buildIndex(instances), [instances]);
  const rows = useMemo(() => search(index, text), [index, text]);
  const [ids, setIds] = useState(new Set<number>());
  const operable = hasRole("operator") ? rows : rows.filter((row) => hasRole("operator", row.project));
  const selected = operable.filter((row) => ids.has(row.id));  // an action never applies to a row that the search hides
  const select = (next: InstanceSummary[]): void => setIds(new Set(next.map((row) => row.id)));
  const selectAll = <input type="checkbox" aria-label="Select all" checked={selected.length === operable.length} onChange={(event) => select(event.target.checked ? operable : [])} />;
  return <Card>
    <div className="toolbar">
      <input type="search" aria-label="Search" placeholder="Search by name, state, project or member" value={text} onChange={(event) => setQuery(encodeURIComponent(event.target.value))} />
      <span className="muted" role="status">{rows.length} of {instances.length}</span>
      <div className="buttons">{selected.length > 0 ? <><b>{selected.length} selected</b><InstanceActions instances={selected} /></>
        : operable.length > 0 && <span className="muted">Select instances to move, protect or delete them</span>}</div>
    </div>
    <Table rows={rows} keyOf={(row) => row.id} pageSize={25} headers={{ Select: selectAll }}
      empty={text ? "No instance matches the search." : "There are no instances yet."} columns={{
      Select: operable.length > 0 && ((row) => hasRole("operator", row.project) && <input type="checkbox" aria-label={`Select ${nameOf(row)}`} checked={ids.has(row.id)}
        onChange={(event) => select(event.target.checked ? [...selected, row] : selected.filter((other) => other !== row))} />),
      Name: (row) => <><b><a href={instanceHref(row)}>{row.name}</a></b>{row.description && <small>{row.description.slice(0, 100)}</small>}</>,
      State: (row) => <InstanceStatus of={row} />,
      Type: (row) => typeName(row.type),
      Member: (row) => <MemberLink name={row.location} />,
      Project: (row) => row.project,
      Protection: (row) => <span className={row.healing ? "" : "muted"}>{row.healing && <Icon name="protection" />} {protectionOf(row)}</span>,
      Actions: operable.length > 0 && ((row) => <InstanceActions instances={[row]} isCompact />),
    }} />
  </Card>;
}

export function InstancesView(): JSX.Element {
  return <>
    <Heading title="Instances" note="Containers and virtual machines."><LaunchAction /></Heading>
    <Loaded from={useInstances(useProjectQuery())}>{(instances) => <InstanceTable instances={instances} />}</Loaded>
  </>;
}
