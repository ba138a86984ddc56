/** Answers "is my cluster healthy, and what do I do now?" */
import { useContext } from "react";

import type { Overview } from "../api/types";
import { Icon, Tone } from "../components/basics";
import { ago, listOf, plural, sum } from "../format";
import { MemberAction } from "../members/dialogs";
import { useNow } from "../state/clock";
import { StaleContext } from "../state/session";
import { DegradingProblems, Step } from "./problems";

export const unknownHealth = { tone: "neutral", label: "State unknown", sentence: "The state of the cluster is unknown" } as const;

export function healthOf(overview: Overview): { tone: Tone; label: string; sentence: string } {
  if (overview.state === "well") return { tone: "good", label: "Healthy", sentence: "The cluster is healthy" };
  if (overview.state === "degraded") return { tone: "warning", label: "Degraded", sentence: "The cluster is degraded" };
  return { tone: "bad", label: "No quorum", sentence: "No quorum: nothing can be changed" };
}

/** Says how old the overview is, and which members its totals lack. */
export function Coverage({ overview: { observed_at: at, unanswered = [] } }: { overview: Overview }): JSX.Element {
  useNow();
  return <small>{at && `Checked ${ago(at)}.`}{unanswered.length > 0 && ` ${listOf(unanswered)} did not answer, so the totals are incomplete.`}</small>;
}

export function Health({ overview }: { overview: Overview }): JSX.Element {
  const { tone, sentence } = useContext(StaleContext) ? unknownHealth : healthOf(overview);
  const { quorum, members } = overview;
  const running = sum(members, (member) => member.reachable ? member.instances_running : 0);
  const evacuated = members.filter((member) => member.reachable && member.status === "Evacuated" && member.name !== overview.maintenance?.member);
  return <section className={`card health ${tone}`}>
    <div className="verdict"><Icon name={tone} /><div>
      <h1>{sentence}</h1>
      <p className="muted">
        {plural(members.length, "member")} · {running} of {plural(sum(members, (member) => member.instances), "instance")} running ·{" "}
        {quorum.reachable} of {quorum.voters} voters reachable, {overview.state === "no quorum" ? `${quorum.needed} needed`
          : quorum.may_fail > 0 ? `so ${quorum.may_fail} can fail without loss of the quorum` : "so the next failure loses the quorum"}
      </p>
      <Coverage overview={overview} />
    </div></div>
    <ul className="steps" aria-label="Next steps">
      <DegradingProblems overview={overview} />
      {evacuated.map((member) => <Step key={member.name} text={`${member.name} is evacuated, and takes no instances.`} buttons={<MemberAction member={member} />}>
        <small>{member.message}</small></Step>)}
      {overview.mended?.map((text) => <Step key={text} text={`Repaired automatically: ${text}`} />)}
    </ul>
  </section>;
}
