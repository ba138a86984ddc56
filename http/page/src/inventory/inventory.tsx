/** The read-only lists of networks, storage pools and images. */
import { url } from "../api/client";
import type { Capacity, Image, Network, Pool } from "../api/types";
import { Card, Facts, Heading, Loaded, MemberLink, Status } from "../components/basics";
import { BytesMeter, typeName } from "../components/states";
import { Table } from "../components/table";
import { bytes, dateTime, nameOf, plural } from "../format";
import { imageName } from "../instances/launch";
import { useResource } from "../state/resources";
import { useProjectQuery, useWarnings } from "../state/session";

/** Shows the status of an object, together with its unresolved warnings. */
function ObjectState({ path, project, status }: { path: string; project?: string; status: string }): JSX.Element {
  const warnings = useWarnings(path, project);
  return <>
    <Status tone={/^(Errored|Unavailable)$/.test(status) ? "bad" : status === "Pending" || warnings.length > 0 ? "warning" : "good"}>{status}</Status>
    {warnings.slice(0, 3).map((warning) => <small key={warning.uuid}>{warning.location && `${warning.location}: `}{warning.title ?? warning.type}: {warning.last_message}</small>)}
  </>;
}

function usersOf(object: { used_by: string[] | null }): string {
  return plural(object.used_by?.filter((path) => /^\/1\.0\/instances\/[^/]*$/.test(path)).length ?? 0, "instance");
}

export function NetworksView(): JSX.Element {
  return <>
    <Heading title="Networks" />
    <Card><Loaded from={useResource<Network[]>(`/1.0/networks?recursion=1&${useProjectQuery()}`)}>{(all) =>
      <Table rows={all.filter((network) => network.managed)} keyOf={nameOf} empty={<>There are no networks. Create one with <code>incus network create</code></>} columns={{
        Name: (network) => <><b>{network.name}</b><small>{network.description}</small></>,
        State: ({ name, project, status }) => <ObjectState path={`/1.0/networks/${name}`} project={project} status={status} />,
        Type: (network) => network.type === "ovn" ? "overlay (ovn)" : network.type,
        IPv4: (network) => network.config?.["ipv4.address"],
        IPv6: (network) => network.config?.["ipv6.address"],
        "Used by": usersOf,
        Project: (network) => network.project,
      }} />}</Loaded></Card>
  </>;
}

function PoolSpace({ pool, member }: { pool: string; member: string }): JSX.Element {
  const path = url`/1.0/storage-pools/${pool}/resources` + (member === "none" ? "" : url`?target=${member}`);
  const { data, error } = useResource<{ space: Capacity }>(path, { ignoresEvents: true, pollMs: () => 30_000 });
  return error ? <Status tone="warning">{error.message}</Status> : <BytesMeter of={data?.space} />;
}

export function StorageView(): JSX.Element {
  return <>
    <Heading title="Storage pools" />
    <Loaded from={useResource<Pool[]>("/1.0/storage-pools?recursion=1")}>{(pools) => <div className="columns">{pools.map((pool) => <Card key={pool.name} title={pool.name}>
      <Facts rows={{ State: <ObjectState path={`/1.0/storage-pools/${pool.name}`} status={pool.status} />, Driver: pool.driver, "Used by": usersOf(pool), Description: pool.description }} />
      {pool.status !== "Pending" && <Table rows={pool.locations ?? []} keyOf={String} pageSize={10} columns={{
        Member: (member) => <MemberLink name={member} />,
        Space: (member) => <PoolSpace pool={pool.name} member={member} />,
      }} />}
    </Card>)}</div>}</Loaded>
  </>;
}

export function ImagesView(): JSX.Element {
  return <>
    <Heading title="Images" />
    <Card><Loaded from={useResource<Image[]>(`/1.0/images?recursion=1&${useProjectQuery()}`)}>{(images) =>
      <Table rows={images} keyOf={(image) => image.project + image.fingerprint} empty="There are no images. Launching an instance can download one." columns={{
        Name: (image) => <><b>{imageName(image)}</b><small>{image.fingerprint.slice(0, 12)}</small></>,
        State: (image) => <ObjectState path={`/1.0/images/${image.fingerprint}`} project={image.project}
          status={(image.cached ? "Cached" : "Stored") + (image.auto_update ? ", updated automatically" : "")} />,
        Type: (image) => `${typeName(image.type)}, ${image.architecture}`,
        Size: (image) => bytes(image.size),
        Added: (image) => dateTime(image.uploaded_at),
        Project: (image) => image.project,
      }} />}</Loaded></Card>
  </>;
}
