import { begin, change, finish, get, instancePath, url } from "../api/client";
import type { InstanceSummary, Snapshot } from "../api/types";
import { Action, Card, Loaded, Notice } from "../components/basics";
import { Dialog, Field, openDialog, Values } from "../components/dialog";
import { Table } from "../components/table";
import { ago, dateTime, isSet } from "../format";
import { useResource } from "../state/resources";
import { reread, runTask } from "../state/tasks";

export function Snapshots({ instance }: { instance: InstanceSummary }): JSX.Element {
  const role = { needs: "operator", project: instance.project } as const;
  const pathOf = (snapshot: Snapshot): string => instancePath(instance, url`/snapshots/${snapshot.name}`);
  const run = (verb: string, snapshot: Snapshot, work: () => Promise<unknown>): void => runTask(`${verb} snapshot ${snapshot.name}`, async () => {
    await reread(instance);
    if ((await get<Snapshot>(pathOf(snapshot))).created_at !== snapshot.created_at) throw new Error("Another snapshot has taken this name in the meantime.");
    await work();
  });
  const create = async (value: Values): Promise<void> => {
    const operation = await begin(instancePath(await reread(instance), "/snapshots"), { name: value("name") });
    runTask(`Create a snapshot of ${instance.name}`, () => finish(operation));
  };
  const createDialog = <Dialog title={`Snapshot of ${instance.name}`} verb="Create" onSubmit={create}>
    <Field label="Name" name="name" placeholder="Choose automatically" hint="A snapshot is on the same disk as its instance, so it does not replace a backup." />
  </Dialog>;
  const restoreDialog = (snapshot: Snapshot): JSX.Element => <Dialog title={`Restore snapshot ${snapshot.name}?`} verb="Restore" isDestructive
    onSubmit={() => run("Restore", snapshot, () => change("PUT", instancePath(instance), { restore: snapshot.name }))}>
    <p>You will lose all changes to the root disk and the configuration of {instance.name} since {dateTime(snapshot.created_at)} ({ago(snapshot.created_at)}),
      including its limits and its protection settings. Other snapshots and attached volumes stay as they are.</p>
    {instance.status !== "Stopped" && <Notice tone="warning">The instance restarts.</Notice>}
  </Dialog>;
  const deleteDialog = (snapshot: Snapshot): JSX.Element => <Dialog title={`Delete snapshot ${snapshot.name}?`} verb="Delete" isDestructive
    onSubmit={() => run("Delete", snapshot, () => change("DELETE", pathOf(snapshot)))}>
    <p>You will lose the state of {instance.name} from {dateTime(snapshot.created_at)}. Its current files stay as they are.</p>
  </Dialog>;
  return <Card title="Snapshots" actions={<Action {...role} kind="primary" onClick={() => openDialog(createDialog)}>Create snapshot</Action>}>
    <Loaded from={useResource<Snapshot[]>(`${instancePath(instance, "/snapshots")}&recursion=1`)}>{(snapshots) =>
      <Table rows={[...snapshots].reverse()} keyOf={(snapshot) => snapshot.name} empty="This instance has no snapshots." columns={{
        Name: (snapshot) => <b>{snapshot.name}</b>,
        Taken: (snapshot) => dateTime(snapshot.created_at),
        Expires: (snapshot) => isSet(snapshot.expires_at) ? dateTime(snapshot.expires_at) : "Never",
        Actions: (snapshot) => <>
          <Action {...role} onClick={() => openDialog(restoreDialog(snapshot))}>Restore</Action>
          <Action {...role} kind="danger" onClick={() => openDialog(deleteDialog(snapshot))}>Delete</Action>
        </>,
      }} />}</Loaded>
  </Card>;
}
