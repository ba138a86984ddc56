import { ReactNode } from "react";

import { url } from "../api/client";
import type { TimelineEvent } from "../api/types";
import { Icon, InstanceLink, MemberLink, Parent, Tone } from "../components/basics";
import { dateTime, duration, plural } from "../format";
import { instanceHref } from "../state/route";
import { Failover, instanceOf, memberOf, Story } from "./stories";

export interface TimelinePage { events: TimelineEvent[]; next: number }

const failoversShownMax = 10;

function Entry({ at, tone, children }: { at: TimelineEvent; tone: Tone } & Parent): JSX.Element {
  const [date, time] = dateTime(at.time).split(" ");
  return <li>
    <time dateTime={at.time}>{time}{!dateTime(Date.now()).startsWith(date ?? "") && <small>{date}</small>}</time>
    <span className={`status ${tone}`}><Icon name={tone === "neutral" ? "dot" : tone} /></span>
    <div>{children}</div>
  </li>;
}

/** Links the first quoted name in the sentence, if it names the event's instance or member. */
function sentenceOf(event: TimelineEvent): ReactNode {
  const instance = instanceOf(event);
  const name = instance.name || memberOf(event);
  const at = event.text.indexOf(`"${name}"`);
  if (!name || at < 0 || /^(instance-deleted|cluster-member-removed)$/.test(event.action)) return event.text;
  return <>{event.text.slice(0, at)}<a href={instance.name ? instanceHref(instance) : url`#/member/${name}`}>{name}</a>{event.text.slice(at + name.length + 2)}</>;
}

function EventEntry({ event }: { event: TimelineEvent }): JSX.Element {
  return <Entry at={event} tone={event.level === "error" ? "bad" : event.level === "warning" ? "warning" : "neutral"}>
    {sentenceOf(event)} <span className="muted">· {event.automatic ? "automatic" : `by ${event.person}`}</span>
    {event.context["old_name"] && <> · <a href={url`#/timeline?object=${event.context["old_name"]}`}>Events under the earlier name</a></>}
  </Entry>;
}

function FailoverStep({ failover: { instance, moved, started } }: { failover: Failover }): JSX.Element {
  const lost = moved.context["lost_seconds"];
  return <Entry at={started ?? moved} tone={started ? "good" : "neutral"}>
    <InstanceLink to={instance} /> failed over to {moved.context["location"] ?? "another member"}{started && " and started"}.{" "}
    {lost === undefined ? "It was recreated from its image, without its files." : `Up to ${duration(1000 * Number(lost), Math.ceil)} of changes were lost.`}
  </Entry>;
}

const milestones: Record<string, [Tone, string]> = {
  "cluster-member-offline": ["bad", "was declared offline."],
  "cluster-member-healed": ["warning", "had stopped answering, and was taken out of service, so that its protected instances could fail over."],
  "cluster-member-online": ["good", "came back online."],
  "cluster-member-restored": ["good", "returned to service."],
};

function StoryEntry({ story }: { story: Story }): JSX.Element {
  const failovers = [...story.failovers.values()];
  const steps = story.events.map((event) => {
    const milestone = milestones[event.action];
    if (milestone) return <Entry key={event.number} at={event} tone={milestone[0]}>{story.member} {milestone[1]}</Entry>;
    const failover = failovers.slice(0, failoversShownMax).find(({ moved, started }) => event === (started ?? moved));
    return failover && <FailoverStep key={event.number} failover={failover} />;
  });
  return <li className="story">
    <b>Outage of <MemberLink name={story.member} />{failovers.length > 0 && `: ${plural(failovers.length, "instance")} failed over`}</b>
    <ol className="timeline">{steps}</ol>
    <details>
      <summary>All events of this outage ({story.events.length}){failovers.length > failoversShownMax && `, with ${failovers.length - failoversShownMax} more failovers`}</summary>
      <Entries entries={story.events} />
    </details>
  </li>;
}

export function Entries({ entries }: { entries: (TimelineEvent | Story)[] }): JSX.Element {
  return <ol className="timeline">{entries.map((entry) =>
    "events" in entry ? <StoryEntry key={entry.events[0].number} story={entry} /> : <EventEntry key={entry.number} event={entry} />)}</ol>;
}
