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
    const plan = await change<VaultOutput>("POST", path, { ...request, dry_run: true });
    const restore = async (): Promise<void> => {
      const operation = await begin<VaultOutput>(path, request);
      runTask(title, async () => (await finish(operation)).told?.join("\n"));
    };
    openDialog(<Dialog title={`${title}?`} verb="Restore" onSubmit={restore}>
      <pre tabIndex={0}>{plan.told?.join("\n")}</pre>
      <p>A restored instance is stopped. Start it from the list of instances.</p>
    </Dialog>);
  };
  return <Dialog title={title} verb="Review" onSubmit={review}>
    <p>From the backup of {dateTime(backup.created_at)} in the vault {vault}. A restore never overwrites anything.</p>
    <Field label="Restore as" name="name" required defaultValue={backup.current_name ? `${original}-restored` : original}
      hint={backup.current_name && "The original still exists, so the copy needs another name."} />
    {backup.volumes.length > 0 && <Checkbox name="volumes" label="Take attached volumes from the backup, even if they still exist" />}
  </Dialog>;
}
