/** Groups the events of a member's outage into one story. */
import type { Named, TimelineEvent } from "../api/types";
import { decode } from "../state/route";

export interface Failover { instance: Named; moved: TimelineEvent; started?: TimelineEvent }

export interface Story {
  member: string;
  /** The oldest first. */
  events: [TimelineEvent, ...TimelineEvent[]];
  failovers: Map<string, Failover>;
  returned?: TimelineEvent;
}

function nameBelow(collection: string, source: string): string {
  return source.startsWith(collection) ? decode(source.slice(collection.length).split(/[/?]/)[0] ?? "") : "";
}

export function memberOf(event: TimelineEvent): string {
  return nameBelow("/1.0/cluster/members/", event.source);
}

export function instanceOf(event: TimelineEvent): Named {
  return { name: nameBelow("/1.0/instances/", event.source), project: event.project };
}

const aftermathMs = 300_000;  // how long after a failover or a return the related automatic events still belong to the story

function isSoonAfter(earlier: TimelineEvent, event: TimelineEvent): boolean {
  return Date.parse(event.time) - Date.parse(earlier.time) < aftermathMs;
}

function isReturn(story: Story, event: TimelineEvent): boolean {
  return memberOf(event) === story.member && ["cluster-member-online", "cluster-member-restored"].includes(event.action);
}

/** Adds the event to the story if it belongs there. */
function extend(story: Story, event: TimelineEvent): boolean {
  if (event.action === "cluster-member-renamed" && event.context["old_name"] === story.member) story.member = memberOf(event);
  if (isReturn(story, event)) story.returned ??= event;
  if (!event.automatic || (story.returned && !isSoonAfter(story.returned, event))) return false;
  const subject = event.context["entity_url"] ?? event.source;
  const failover = story.failovers.get(subject);
  const isAboutMember = [nameBelow("/1.0/cluster/members/", subject), event.context["member"]].includes(story.member);
  if (event.action === "instance-migrated" && event.context["from"] === story.member) {
    story.failovers.set(event.source, { instance: instanceOf(event), moved: event });
  } else if (failover && isSoonAfter(failover.moved, event) && (!failover.started || /^warning-|-updated$/.test(event.action))) {
    if (event.action === "instance-started") failover.started = event;
  } else if (!isAboutMember || (story.returned && !isReturn(story, event) && !/(-resolved|-role-changed)$/.test(event.action))) {
    return false;
  }
  story.events.push(event);
  return true;
}

/** Either event can come first. A filter can hide the member's return, so a repeated event also begins a new story. */
function beginsOutage(event: TimelineEvent, last: Story | undefined): boolean {
  return ["cluster-member-offline", "cluster-member-healed"].includes(event.action)
    && (!last || !!last.returned || last.events.some(({ action }) => action === event.action));
}

/** Moves the automatic updates that preceded an instance's failover into the story. */
function adoptPreparations(story: Story, moved: TimelineEvent, entries: (TimelineEvent | Story)[]): void {
  if (story.failovers.get(moved.source)?.moved !== moved) return;
  for (let n = entries.length - 1; entries[n] !== story; --n) {
    const entry = entries[n];
    if (!entry || "events" in entry || !entry.automatic || entry.source !== moved.source || entry.action !== "instance-updated") continue;
    story.events.push(entry);
    entries.splice(n, 1);
  }
  story.events.sort((a, b) => a.number - b.number);
}

/** Takes and returns the newest first. A story stands where its first event was. */
export function groupIntoStories(events: TimelineEvent[]): (TimelineEvent | Story)[] {
  const entries: (TimelineEvent | Story)[] = [];
  let open: Story[] = [];
  for (const event of [...events].reverse()) {
    const member = memberOf(event);
    const others = open.filter((story) => story.member !== member);
    if (event.action === "cluster-member-removed") open = others;
    if (beginsOutage(event, open.find((story) => story.member === member))) {
      const story: Story = { member, events: [event], failovers: new Map() };
      open = [story, ...others];
      entries.push(story);
    } else if (event.action === "cluster-quorum-restored" || !open.some((story) => extend(story, event))) {
      entries.push(event);
    }
    if (event.action === "instance-migrated") open.forEach((story) => adoptPreparations(story, event, entries));
  }
  return entries.reverse();
}
