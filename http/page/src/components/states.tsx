/** The states of instances and members, worded alike in every view. */
import type { Capacity, InstanceSummary, Member, Verdict } from "../api/types";
import { bytes, cpus, duration, plural } from "../format";
import { Meter, Status, Tone } from "./basics";

const instanceTones: Record<string, Tone> = { Running: "good", Stopped: "neutral", Frozen: "warning" };

export function toneOf(instance: InstanceSummary): Tone {
  return instanceTones[instance.status] ?? "bad";
}

export function InstanceStatus({ of }: { of: InstanceSummary }): JSX.Element {
  return <Status tone={toneOf(of)}>{of.status}</Status>;
}

export function typeName(type: string): string {
  return type === "virtual-machine" ? "VM" : "Container";
}

export function MemberStatus({ of }: { of: Member }): JSX.Element {
  if (!of.reachable) return <Status tone="bad">Cannot be reached</Status>;
  // Without a quorum, no member counts as online.
  return <Status tone={of.status === "Online" ? "good" : "warning"}>{of.status === "Offline" ? "Reachable" : of.status}</Status>;
}

export function roleOf(member: Member): string {
  return member.role.replace(/^(stand-by|spare)$/, "$1 voter") + (member.witness ? ", witness" : "");
}

export function VerdictStatus({ of }: { of: Verdict }): JSX.Element {
  if (!of.possible) return <Status tone={of.protected ? "bad" : "neutral"}>Would not fail over: {of.why}</Status>;
  const loss = of.loss_seconds === null ? "from its image, without its files"
    : of.loss_seconds === 0 ? "losing no stored data" : `losing up to ${duration(1000 * of.loss_seconds, Math.ceil)} of changes`;
  return <Status tone="good">Would fail over to {of.to}, {loss}</Status>;
}

export function CpuMeter({ of }: { of?: Capacity | null }): JSX.Element {
  return <Meter of={of} detail={({ total }) => `of ${plural(Number(cpus(total)), "CPU")}`} />;
}

/** Rounds up, like df. */
export function BytesMeter({ of }: { of?: Capacity | null }): JSX.Element {
  return <Meter of={of} round={Math.ceil} detail={({ used, total }) => `· ${bytes(used)} of ${bytes(total)}`} />;
}
