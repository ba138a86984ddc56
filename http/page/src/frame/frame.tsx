/** The navigation, the header and the notifications around the current view. */
import { Component, ReactNode, useEffect, useRef, useState } from "react";

import { messageOf, unknownOutcome } from "../api/client";
import { Icon, Notice, Parent, Status } from "../components/basics";
import { DialogOutlet, Select } from "../components/dialog";
import { healthOf, unknownHealth } from "../overview/health";
import { isSilent } from "../state/contact";
import { isDisconnected } from "../state/events";
import { route } from "../state/route";
import { ReadOnlyContext, selectedProject, StaleContext, useOverview, useProjects, useRole } from "../state/session";
import { useStore } from "../state/store";
import { dismiss, tasks } from "../state/tasks";
import { isDark, toggleTheme } from "../state/theme";
import { Account } from "./login";
import { LostContact } from "./lost_contact";
import { Section, sections } from "./routes";

/** Keeps the navigation usable if a view fails to render. */
class ErrorBoundary extends Component<Parent, { error: string }> {
  override state = { error: "" };

  static getDerivedStateFromError(error: unknown): { error: string } {
    return { error: messageOf(error) };
  }

  override render(): ReactNode {
    return this.state.error ? <Notice tone="bad">The web UI failed to show this view: {this.state.error}. Reload the page.</Notice> : this.props.children;
  }
}

function Tasks(): JSX.Element {
  const tones = { running: "busy", done: "good", failed: "bad" } as const;
  return <div className="tasks" role="log" aria-label="Your actions">{useStore(tasks).map(({ id, title, state, detail }) => <div key={id} className="card">
    <div className="heading">
      <Status tone={tones[state]}>{title}{state === "running" ? "…" : detail.includes(unknownOutcome) ? ": outcome unknown" : `: ${state}`}</Status>
      {state !== "running" && <button onClick={() => dismiss(id)}>Dismiss</button>}
    </div>
    {detail && <p tabIndex={0}>{detail}</p>}
  </div>)}</div>;
}

function ProjectPicker(): JSX.Element | null {
  const selected = useStore(selectedProject);
  const projects = [...new Set([...useProjects(), selected])].filter(Boolean);
  return projects.length > 1 ? <Select label="Project" value={selected} onChange={(name) => selectedProject.set(name)} options={[["", "All projects"], ...projects]} /> : null;
}

function Sidebar({ shown, current, onSkip }: { shown: Section[]; current?: Section; onSkip: () => void }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return <nav className={`sidebar ${isOpen ? "open" : ""}`} aria-label="Main">
    <button className="skip" onClick={onSkip}>Skip to content</button>
    <div className="brand"><span className="logo" />muster<button aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}><Icon name="menu" /> Menu</button></div>
    <div className="links" onClick={() => setOpen(false)}>
      {shown.map(({ id, title }) => <a key={id} href={`#/${id}`} aria-current={id === current?.id && "page"}><Icon name={id || "overview"} />{title}</a>)}
      <button onClick={toggleTheme}><Icon name="theme" />{useStore(isDark) ? "Light" : "Dark"} theme</button>
    </div>
  </nav>;
}

export function Frame(): JSX.Element {
  const seesCluster = useRole()("viewer");
  const [first, ...parts] = useStore(route).parts;
  const id = first || (seesCluster ? "" : "instances");
  const shown = sections.filter((candidate) => seesCluster || candidate.scope !== "cluster");
  const section = shown.find((candidate) => candidate.id === id || (candidate.detail && candidate.id === `${id}s`));
  const isList = section?.id === id;
  const viewKey = [id, ...parts.slice(0, 2)].join("/");
  const overview = useOverview();
  const isOffline = [useStore(isDisconnected), useStore(isSilent)].includes(true);
  const isStale = isOffline || !!overview.error;
  const health = isStale ? unknownHealth : overview.data && healthOf(overview.data);
  const main = useRef<HTMLElement>(null);
  useEffect(() => {
    if (document.title !== "muster") main.current?.focus({ preventScroll: true });  // not on the first view, where Tab starts in the navigation
    document.title = `${(!isList && parts.slice(0, 2).pop()) || (section?.title ?? "Not found")} · muster`;
    if (scrollY > 0) scrollTo(0, 0);
  }, [viewKey]);
  return <ReadOnlyContext.Provider value={health?.tone === "bad"}><StaleContext.Provider value={isStale}>
    <Sidebar shown={shown} current={section} onSkip={() => main.current?.focus()} />
    <div className="content">
      <header>
        <span role="status">{health && <a href="#/"><Status tone={health.tone}>{health.label}</Status></a>}</span>
        {isList && section?.scope === "project" && <ProjectPicker />}
        <Account />
      </header>
      <main ref={main} tabIndex={-1} className={`stack ${isStale ? "stale" : ""}`}>
        {isOffline && <LostContact members={overview.data?.members ?? []} />}
        {health?.tone === "bad" && id !== "" && <Notice tone="bad">
          Without a quorum, nothing can be changed, and this page may be out of date. <a href="#/">See what to do</a>.
          {overview.data?.problems?.filter(({ kind }) => kind === "instances_fenced").map(({ id: key, title, object, cause, action }) =>
            <p key={key}>{[title, object, cause].filter(Boolean).join(": ")}. {action}</p>)}
        </Notice>}
        <ErrorBoundary key={viewKey}>
          {(isList ? section?.view : section?.detail?.(parts)) ?? <Notice tone="bad">This page does not exist, or your role has no permission to view this page.</Notice>}
          <DialogOutlet />
        </ErrorBoundary>
      </main>
    </div>
    <Tasks />
  </StaleContext.Provider></ReadOnlyContext.Provider>;
}
