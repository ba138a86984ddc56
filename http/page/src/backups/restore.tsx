import { begin, change, finish, url } from "../api/client";
import { Checkbox, Dialog, Field, openDialog, Values } from "../components/dialog";
import { dateTime, nameOf, parseName } from "../format";
import { runTask } from "../state/tasks";

export interface Backup { id: string; name: string; created_at: string; location: string; cluster: string; own_cluster: boolean; current_name: string; volumes: unknown[] }
export interface VaultOutput { told?: string[] }

/** Asks for a name, and then shows the server's plan for confirmation. */
export function RestoreDialog({ vault, backup }: { vault: string; backup: Backup }): JSX.Element {
  const path = url`/1.0/vaults/${vault}/restore`;
  const title = `Restore ${nameOf(parseName(backup.name))}`;
  const original = backup.name.split("/").pop() ?? "";
  const review = async (value: Values): Promise<void> => {
    const request = { id: backup.id, cluster: backup.cluster, as: value("name") === original ? "" : value("name"), copy_volumes: !!value("volumes") };
    const action = request.as ? `${title} as ${request.as}` : title;
    const plan = await change<VaultOutput>("POST", path, { ...request, dry_run: true });
    const restore = async (): Promise<void> => {
      const operation = await begin<VaultOutput>(path, request);
      runTask(action, async () => (await finish(operation)).told?.join("\n"));
    };
    openDialog(<Dialog title={`${action}?`} verb="Restore" onSubmit={restore}>
      <ul className="steps">{plan.told?.map((line, n) => <li key={n}>{line}</li>)}</ul>
      {backup.name.split("/").length === 2 && <p>A restored instance is stopped. Start it from the list of instances.</p>}
    </Dialog>);
  };
  return <Dialog title={title} verb="Review" onSubmit={review}>
    <p>From the backup of {dateTime(backup.created_at)} in the vault {vault}. A restore never overwrites anything.</p>
    <Field label="Restore as" name="name" required defaultValue={backup.current_name ? `${original}-restored` : original}
      hint={backup.current_name && "The original still exists, so this makes a copy, with its own copies of attached volumes."} />
    {backup.volumes.length > 0 && !backup.current_name && <Checkbox name="volumes" label="Take attached volumes from the backup, even if they still exist" />}
  </Dialog>;
}
