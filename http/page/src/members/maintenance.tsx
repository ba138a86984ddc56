import { useState } from "react";

import { change } from "../api/client";
import type { MaintenancePlan, Member } from "../api/types";
import { Action, Card, Facts, Status, Tone } from "../components/basics";
import { Checkbox, Dialog, Field, openDialog, Select, Values } from "../components/dialog";
import { capitalize, listOf } from "../format";
import { runTask } from "../state/tasks";

const path = "/1.0/cluster/maintenance";
const upgradeScript = "apt-get update && DEBIAN_FRONTEND=noninteractive apt-get -y upgrade";
const tones: Record<string, Tone> = { running: "busy", paused: "warning", failed: "bad", completed: "good" };
const stepNames: Record<string, string> = {
  check: "checking that it can be taken down", evacuate: "moving its instances away", command: "running the command", reboot: "rebooting",
  health: "waiting until it is healthy", restore: "moving its instances back", replicas: "waiting for fresh replicas",
};

/** Splits a command into words. Refuses the syntax of a shell, which the program would get as arguments. */
function splitCommand(text: string): string[] {
  const quoted = /'([^']*)'|"([^"]*)"/g;
  const unquoted = text.replace(quoted, "");
  if (/['"]/.test(unquoted)) throw new Error("The command has a quote that is not closed.");
  if (/[&|;<>$`\\]/.test(unquoted)) throw new Error("The command runs without a shell. To use shell syntax, write: sh -c '…'");
  return (text.match(/(?:'[^']*'|"[^"]*"|[^\s'"])+/g) ?? []).map((word) => word.replace(quoted, "$1$2"));
}

export function MaintenanceDialog({ members }: { members: Member[] }): JSX.Element {
  const [work, setWork] = useState("upgrade");
  const start = (value: Values): Promise<unknown> => {
    const names = members.map((member) => member.name).filter((name) => value(`member ${name}`));
    if (names.length === 0) throw new Error("Select at least one member.");
    return change("POST", path, {
      members: names,
      command: work === "upgrade" ? ["sh", "-c", upgradeScript] : splitCommand(value("command")),
      reboot: work === "reboot" || value("reboot") === "always",
      ...(value("reboot") === "never" && { reboot_command: [] }),
    });
  };
  return <Dialog title="Rolling maintenance" verb="Start maintenance" onSubmit={start}>
    <p>One member at a time is evacuated, updated and restored. Instances that cannot move live restart twice. The work stops at the first failure.</p>
    <Select label="Work on each member" value={work} onChange={setWork} options={[["upgrade", "Upgrade the packages"], ["command", "Run a command"], ["reboot", "Only reboot"]]} />
    {work === "upgrade" && <p><code>{upgradeScript}</code></p>}
    {work === "command" && <Field label="Command" name="command" required hint="Runs as root, without a shell. Put quotes around arguments with spaces." />}
    {work !== "reboot" && <Select label="Reboot" name="reboot" options={[["", "If an update requires it"], ["always", "Always"], ["never", "Never"]]} />}
    <fieldset><legend>Members</legend>{members.map(({ name }) => <Checkbox key={name} label={name} name={`member ${name}`} defaultChecked />)}</fieldset>
  </Dialog>;
}

export function MaintenanceCard({ plan }: { plan: MaintenancePlan }): JSX.Element {
  const hasEnded = ["completed", "cancelled"].includes(plan.state);
  const verb = plan.state === "running" ? "Pause" : "Resume";
  const cancel = <Dialog title="End the maintenance early?" verb="End maintenance" isDestructive onSubmit={() => change("PATCH", path, { action: "cancel" })}>
    <p>No further step begins, and the plan cannot be resumed. A running command is not interrupted. An evacuated member stays evacuated until you restore it.</p>
  </Dialog>;
  const actions = !hasEnded && <>
    <Action needs="admin" onClick={() => runTask(`${verb} the maintenance`, () => change("PATCH", path, { action: verb.toLowerCase() }))}>{verb}</Action>
    <Action needs="admin" kind="danger" onClick={() => openDialog(cancel)}>End early</Action>
  </>;
  return <Card title={hasEnded ? "Last rolling maintenance" : "Rolling maintenance"} actions={actions}>
    <Facts rows={{
      State: <Status tone={tones[plan.state] ?? "neutral"}>{capitalize(plan.state)}</Status>,
      Step: plan.member && `${plan.member}: ${stepNames[plan.step] ?? plan.step}`,
      Finished: listOf(plan.done),
      "Not started": listOf(plan.pending),
    }} />
    {plan.message && <p>{plan.message}</p>}
    {plan.output && <pre tabIndex={0}>{plan.output}</pre>}
  </Card>;
}
