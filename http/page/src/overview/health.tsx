/** Answers "is my cluster healthy, and what do I do now?" */
import { ReactNode, useContext, useState } from "react";

import { change, url } from "../api/client";
import type { Member, Overview, Warning } from "../api/types";
import { Action, Card, Icon, Message, Status, Tone } from "../components/basics";
import { Table } from "../components/table";
import { plural, sum } from "../format";
import { MemberAction } from "../members/dialogs";
import { decode, instancesHref } from "../state/route";
import { ReadOnlyContext, StaleContext } from "../state/session";
import { runTask } from "../state/tasks";

const reasonsShownMax = 6;

export const unknownHealth = { tone: "neutral", label: "State unknown", sentence: "The state of the cluster is unknown" } as const;

export function healthOf(overview: Overview): { tone: Tone; label: string; sentence: string } {
  if (overview.state === "well") return { tone: "good", label: "Healthy", sentence: "The cluster is healthy" };
  if (overview.state === "degraded") return { tone: "warning", label: "Degraded", sentence: "The cluster is degraded" };
  return { tone: "bad", label: "No quorum", sentence: "No quorum: nothing can be changed" };
}

function Acknowledge({ warning }: { warning: Warning }): JSX.Element {
  const acknowledge = (): void => runTask("Acknowledge the warning", () => change("PUT", url`/1.0/warnings/${warning.uuid}`, { status: "acknowledged" }));
  return <Action needs="operator" onClick={acknowledge}>Acknowledge</Action>;
}

function subjectOf(warning: Warning): string {
  return decode(warning.entity_url.split("?")[0]?.split("/").pop() ?? "");
}

/** Returns the warning that a reason repeats, if there is exactly one. */
function warningBehind(reason: string, overview: Overview): Warning | undefined {
  let matches = overview.warnings.filter((warning) => warning.status === "new" && reason.endsWith(`: ${warning.last_message}`));
  if (matches.length > 1) matches = matches.filter((warning) => reason.startsWith(`${subjectOf(warning)} `));
  return matches.length === 1 ? matches[0] : undefined;
}

function Step({ text, advice, children }: { text: string; advice?: string; children?: ReactNode }): JSX.Element {
  return <li><div><Message text={text} />{advice && <small><Message text={advice} /></small>}</div><div className="buttons">{children}</div></li>;
}

function LostMember({ member }: { member: Member }): JSX.Element {
  return <Step text={`${member.name} cannot be reached${member.instances > 0 ? `, and still has ${plural(member.instances, "instance")}` : ""}.`}
    advice={`Check its power and network, and whether musterd runs.${useContext(ReadOnlyContext) ? "" : ` If its disk is lost, run: muster token ${member.name} --replace`}`}>
    {member.instances > 0 && <a className="button" href={instancesHref(`on ${member.name}`)}>Show its instances</a>}
  </Step>;
}

export function Health({ overview }: { overview: Overview }): JSX.Element {
  const { tone, sentence } = useContext(StaleContext) ? unknownHealth : healthOf(overview);
  const { quorum, members } = overview;
  const reasons = [...new Set(overview.reasons)];
  const [showsAll, setShowsAll] = useState(false);
  const running = sum(members, (member) => member.reachable ? member.instances_running : 0);
  const evacuated = members.filter((member) => member.reachable && member.status === "Evacuated" && member.name !== overview.maintenance?.member);
  return <section className={`card health ${tone}`}>
    <div className="verdict"><Icon name={tone} /><div>
      <h1>{sentence}</h1>
      <p className="muted">
        {plural(members.length, "member")} · {running} of {plural(sum(members, (member) => member.instances), "instance")} running ·{" "}
        {quorum.reachable} of {quorum.voters} voters reachable, {tone === "bad" ? `${quorum.needed} needed`
          : quorum.may_fail > 0 ? `so ${quorum.may_fail} can fail without loss of the quorum` : "so the next failure loses the quorum"}
      </p>
    </div></div>
    <ul className="steps" aria-label="Next steps">
      {tone === "bad" && <Step text="Start the offline members." advice="If they are permanently lost, stop this member, and then run: muster recover" />}
      {reasons.slice(0, showsAll ? undefined : reasonsShownMax).map((reason) => {
        const lost = members.find((member) => reason === `${member.name}: cannot be reached`);
        const warning = warningBehind(reason, overview);
        return lost ? <LostMember key={reason} member={lost} /> : <Step key={reason} text={reason}>{warning && <Acknowledge warning={warning} />}</Step>;
      })}
      {!showsAll && reasons.length > reasonsShownMax && <Step text={`And ${plural(reasons.length - reasonsShownMax, "more problem")}.`}>
        <button onClick={() => setShowsAll(true)}>Show all</button></Step>}
      {evacuated.map((member) => <Step key={member.name} text={`${member.name} is evacuated, and takes no instances.`} advice={member.message}>
        <MemberAction member={member} /></Step>)}
      {overview.mended?.map((text) => <Step key={text} text={`Repaired automatically: ${text}`} />)}
    </ul>
  </section>;
}

/** Lists the new warnings that have no button among the next steps. */
export function OtherWarnings({ overview }: { overview: Overview }): JSX.Element | null {
  const listed = overview.reasons.map((reason) => warningBehind(reason, overview));
  const others = overview.warnings.filter((warning) => warning.status === "new" && !listed.includes(warning));
  return others.length === 0 ? null : <Card title="Warnings"><Table rows={others} keyOf={(warning) => warning.uuid} pageSize={5} columns={{
    Warning: (warning) => <><Status tone="warning">{warning.type}</Status><small><Message text={warning.last_message} /></small></>,
    Object: subjectOf,
    Member: (warning) => warning.location,
    Actions: (warning) => <Acknowledge warning={warning} />,
  }} /></Card>;
}
