import { change, get, instancePath } from "../api/client";
import type { Config, Instance, InstanceSummary } from "../api/types";
import { Action, Card, Facts } from "../components/basics";
import { Dialog, Field, openDialog, Values } from "../components/dialog";
import { reread, runTask } from "../state/tasks";

/** Accepts a size as the web UI shows it, such as "512 MiB". Refuses a bare number, which the server would take as bytes. */
export function parseSize(label: string, text: string): string {
  if (/^[\d.]+$/.test(text)) throw new Error(`${label} needs a unit, for example ${text}MiB or ${text}GiB.`);
  return text.replace(/\s/g, "");
}

export function rootDiskOf(instance: Instance): [string, Config] | undefined {
  return Object.entries(instance.expanded_devices).find(([, device]) => device["type"] === "disk" && device["path"] === "/");
}

export function LimitsCard({ summary, instance }: { summary: InstanceSummary; instance: Instance }): JSX.Element {
  const { "limits.cpu": cpu = "", "limits.memory": memory = "" } = instance.expanded_config;
  const disk = rootDiskOf(instance)?.[1]["size"] ?? "";
  const unset = summary.type === "container" ? "No limit" : "Default";
  // Sends only the edited fields, so that the others keep following the profiles.
  const save = async (value: Values): Promise<void> => {
    const config = {
      ...(value("cpu") !== cpu && { "limits.cpu": value("cpu") }),
      ...(value("memory") !== memory && { "limits.memory": parseSize("Memory", value("memory")) }),
    };
    const inherited = Object.entries(config).find(([key, text]) => !text && !instance.config[key]);
    if (inherited) throw new Error(`${inherited[0]} comes from a profile. Enter another value here, or remove the limit from the profile.`);
    const root = value("disk") !== disk && rootDiskOf(await get<Instance>(instancePath(instance)));
    const devices = root ? { [root[0]]: { ...root[1], size: parseSize("Root disk", value("disk")) || undefined } } : {};
    await change("PATCH", instancePath(await reread(summary)), { config, devices });
    runTask(`Change the limits of ${instance.name}`, () => Promise.resolve());
  };
  const dialog = <Dialog title={`Limits of ${instance.name}`} verb="Save" onSubmit={save}>
    <p>{summary.type === "container" ? "New limits apply at once, without a restart." : "A running VM cannot take every change. Stop the VM if a change is refused."}</p>
    <Field label="CPUs" name="cpu" defaultValue={cpu} placeholder={unset} hint="A number, such as 2." />
    <Field label="Memory" name="memory" defaultValue={memory} placeholder={unset} hint="Such as 512MiB or 4GiB. Programs are killed if they need more." />
    <Field label="Root disk" name="disk" defaultValue={disk} placeholder={unset} disabled={!rootDiskOf(instance)}
      hint="Such as 20GiB. For a container, the limit needs a pool that supports quotas." />
  </Dialog>;
  return <Card title="Limits" actions={<Action needs="operator" project={instance.project} onClick={() => openDialog(dialog)}>Change limits</Action>}>
    <Facts rows={{ CPUs: cpu || unset, Memory: memory || unset, "Root disk": disk || unset }} />
  </Card>;
}
