/** Shows the server's problem records. All advice comes from their fields. */
import { ReactNode, useState } from "react";

import { change, url } from "../api/client";
import type { Overview, Problem } from "../api/types";
import { Action, Card } from "../components/basics";
import { ago, isSet, plural } from "../format";
import { decode, instanceHref, instancesHref } from "../state/route";
import { runTask } from "../state/tasks";

const shownMax = 6;

export function Step({ text, children, buttons }: { text: ReactNode; children?: ReactNode; buttons?: ReactNode }): JSX.Element {
  return <li><div>{text}{children}</div><div className="buttons">{buttons}</div></li>;
}

function hrefOf({ entity_url: entity, project }: Problem): string {
  const [, instance] = /^\/1\.0\/instances\/([^/?]+)/.exec(entity) ?? [];
  const [, member] = /^\/1\.0\/cluster\/members\/([^/?]+)/.exec(entity) ?? [];
  return instance ? instanceHref({ name: decode(instance), project: project || "default" }) : member ? url`#/member/${decode(member)}` : "";
}

function ProblemRow({ problem, overview }: { problem: Problem; overview: Overview }): JSX.Element {
  const { title, object, cause, since, action, steps, warning, member } = problem;
  const href = hrefOf(problem);
  const stranded = problem.kind === "member_down" ? overview.members.find(({ name }) => name === member)?.instances ?? 0 : 0;
  const acknowledge = (): void => runTask("Acknowledge the warning", () => change("PUT", url`/1.0/warnings/${warning}`, { status: "acknowledged" }));
  const buttons = <>
    {stranded > 0 && <a className="button" href={instancesHref(`on ${member}`)}>Show {plural(stranded, "instance")}</a>}
    {warning && !problem.acknowledged && <Action needs="operator" onClick={acknowledge}>Acknowledge</Action>}
  </>;
  return <Step buttons={buttons} text={<><b>{title}</b>{object && <>: {href ? <a href={href}>{object}</a> : object}</>}{cause && `: ${cause}`}</>}>
    <small>{isSet(since) && `Began ${ago(since)}. `}{action && `What muster does: ${action}`}
      {problem.fixer === "project" && ` Project ${problem.project} can remove the cause.`}</small>
    {steps.map(({ text, command }, n) => <small key={n}>{text}{command && <>: <code>{command}</code></>}</small>)}
  </Step>;
}

function ProblemRows({ problems, overview }: { problems: Problem[]; overview: Overview }): JSX.Element {
  const [showsAll, setShowsAll] = useState(false);
  const unlisted = (overview.problems_open ?? 0) - (overview.problems?.length ?? 0);
  return <>
    {problems.slice(0, showsAll ? undefined : shownMax).map((problem) => <ProblemRow key={problem.id} problem={problem} overview={overview} />)}
    {!showsAll && problems.length > shownMax && <Step text={`And ${plural(problems.length - shownMax, "more problem")}.`}
      buttons={<button onClick={() => setShowsAll(true)}>Show all</button>} />}
    {showsAll && unlisted > 0 && <Step text={`The list lacks ${unlisted} of the cluster's ${overview.problems_open} problems.`} />}
  </>;
}

/** Lists the problems that make the cluster degraded. A leader of an earlier release sends only sentences. */
export function DegradingProblems({ overview }: { overview: Overview }): JSX.Element {
  return overview.problems ? <ProblemRows problems={overview.problems.filter(({ degrades }) => degrades)} overview={overview} />
    : <>{[...new Set(overview.reasons)].map((reason) => <Step key={reason} text={reason} />)}</>;
}

export function OtherProblems({ overview }: { overview: Overview }): JSX.Element | null {
  const others = overview.problems?.filter(({ degrades, acknowledged }) => !degrades && !acknowledged) ?? [];
  return others.length === 0 ? null : <Card title="Warnings"><ul className="steps"><ProblemRows problems={others} overview={overview} /></ul></Card>;
}
