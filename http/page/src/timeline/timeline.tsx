import { useEffect, useState } from "react";

import { get, url } from "../api/client";
import type { Named, TimelineEvent } from "../api/types";
import { Card, Empty, Heading, Loaded } from "../components/basics";
import { Checkbox, Field } from "../components/dialog";
import { useResource } from "../state/resources";
import { route, setQuery } from "../state/route";
import { selectedProject } from "../state/session";
import { useStore } from "../state/store";
import { Entries, TimelinePage } from "./entries";
import { groupIntoStories, instanceOf, memberOf, Story } from "./stories";

const recentPath = "/1.0/timeline?limit=500";
const entriesPerStep = 100;

/** Hides the bookkeeping that would push everything else off the screen. An outage keeps all its events. */
function isNotable(entry: TimelineEvent | Story): boolean {
  if ("events" in entry || !entry.automatic) return true;
  return entry.action === "cluster-maintenance-updated" ? entry.context["state"] !== "running"
    : !["cluster-member-role-changed", "instance-updated", "image-updated"].includes(entry.action);
}

async function loadPages(path: string, count: number): Promise<TimelinePage> {
  let all = await get<TimelinePage>(path);
  while (--count > 0 && all.next !== 0) {
    const page = await get<TimelinePage>(`${path}&before=${all.next}`);
    all = { events: [...all.events, ...page.events], next: page.next };
  }
  return all;
}

/** @param filter parameters of /1.0/timeline, each with a leading "&" */
function EventList({ filter, isShown }: { filter: string; isShown: (entry: TimelineEvent | Story) => boolean }): JSX.Element {
  const [depth, setDepth] = useState<{ pages: number; entries: number; before?: TimelinePage }>({ pages: 1, entries: entriesPerStep });
  const history = useResource(recentPath + filter + (depth.pages > 1 ? `#${depth.pages}` : ""), { load: () => loadPages(recentPath + filter, depth.pages) });
  return <Loaded from={{ ...history, data: history.data ?? depth.before }}>{(page) => {
    const entries = groupIntoStories(page.events).filter(isShown);
    const hasHidden = entries.length > depth.entries;
    const showMore = (): void => setDepth({ pages: depth.pages + (hasHidden ? 0 : 1), entries: depth.entries + entriesPerStep, before: page });
    return <>
      {entries.length > 0 ? <Entries entries={entries.slice(0, depth.entries)} /> : <Empty>No {page.next !== 0 && "recent "}events match.</Empty>}
      {(hasHidden || page.next !== 0) && <div className="buttons"><button onClick={showMore}>Show older events</button></div>}
    </>;
  }}</Loaded>;
}

/** The server matches any object with the name, such as a member or a volume. */
export function InstanceEvents({ name, project }: Named): JSX.Element {
  return <Card><EventList filter={url`&object=${name}&project=${project}`}
    isShown={(entry) => !("events" in entry) && instanceOf({ ...entry, source: entry.context["entity_url"] ?? entry.source }).name === name} /></Card>;
}

/** The newest events for the overview, preceded by the last outage of the past day. */
export function RecentEvents(): JSX.Element {
  return <Card title="Recent events" actions={<a href="#/timeline">Full timeline</a>}>
    <Loaded from={useResource<TimelinePage>(recentPath)}>{({ events }) => {
      const entries = groupIntoStories(events).filter(isNotable);
      const outage = entries.filter((entry) => "events" in entry && Date.now() - Date.parse(entry.events[0].time) < 86_400_000).slice(0, 1);
      return <Entries entries={[...outage, ...entries.filter((entry) => entry !== outage[0]).slice(0, 6)]} />;
    }}</Loaded>
  </Card>;
}

function Suggestions({ id, values }: { id: string; values: string[] }): JSX.Element {
  return <datalist id={id}>{[...new Set(values)].map((value) => value && <option key={value} value={value} />)}</datalist>;
}

export function TimelineView(): JSX.Element {
  const query = new URLSearchParams(useStore(route).query);
  const fields = { object: query.get("object") ?? "", person: query.get("person") ?? "", warnings: query.get("warnings") ?? "" };
  const set = (name: string, value: string): void => setQuery(String(new URLSearchParams({ ...fields, [name]: value })));
  const typed = Object.entries({ ...fields, project: useStore(selectedProject) }).map(([name, value]) => value.trim() && url`&${name}=${value.trim()}`).join("");
  const [showsAll, setShowsAll] = useState(false);
  const [filter, setFilter] = useState(typed);
  useEffect(() => {
    const timer = setTimeout(setFilter, 200, typed);
    return () => clearTimeout(timer);
  }, [typed]);
  const recent = useResource<TimelinePage>(recentPath).data?.events ?? [];
  return <>
    <Heading title="Timeline" note="What happened, and who asked for it. The newest entries come first, and an outage is told from its start." />
    <Card>
      <div className="filters">
        <Field label="Object" type="search" list="objects" placeholder="Full name of an instance, member…" maxLength={255}
          value={fields.object} onChange={(event) => set("object", event.target.value)} />
        <Field label="Person" type="search" list="people" placeholder="User or certificate" maxLength={255}
          value={fields.person} onChange={(event) => set("person", event.target.value)} />
        <Checkbox label="Only outages and warnings" checked={!!fields.warnings} onChange={(event) => set("warnings", event.target.checked ? "true" : "")} />
        <Checkbox label="Include role changes and automatic updates" checked={showsAll} onChange={(event) => setShowsAll(event.target.checked)} />
        <Suggestions id="objects" values={recent.map((event) => instanceOf(event).name || memberOf(event))} />
        <Suggestions id="people" values={recent.map((event) => event.person.replace(/ from \S+$/, ""))} />
      </div>
      <EventList key={filter} filter={filter} isShown={(entry) => showsAll || isNotable(entry)} />
    </Card>
  </>;
}
