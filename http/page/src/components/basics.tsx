import { ReactNode, useContext, useState } from "react";

import { url } from "../api/client";
import type { Capacity, Named } from "../api/types";
import { nameOf } from "../format";
import { Loadable } from "../state/resources";
import { instanceHref } from "../state/route";
import { ReadOnlyContext, Role, useRole } from "../state/session";

export type Tone = "good" | "warning" | "bad" | "neutral" | "busy";
export interface Parent { children?: ReactNode }

/** styles/icons.css lists the names. */
export function Icon({ name }: { name: string }): JSX.Element {
  return <span className={`icon icon-${name}`} aria-hidden="true" />;
}

/** Shows a state with a symbol, a color and text, so that it is readable without any one of them. */
export function Status({ tone, children }: { tone: Tone } & Parent): JSX.Element {
  return <span className={`status ${tone}`}><Icon name={tone} /><span>{children}</span></span>;
}

export function Notice({ tone, children }: { tone: Tone } & Parent): JSX.Element {
  return <div className={`notice ${tone}`} role={tone === "bad" ? "alert" : undefined}><Icon name={tone === "neutral" ? "info" : tone} /><div>{children}</div></div>;
}

export function Heading({ title, note, children }: { title: ReactNode; note?: ReactNode } & Parent): JSX.Element {
  return <div className="heading"><div><h1>{title}</h1>{note && <p className="muted">{note}</p>}</div><div className="buttons">{children}</div></div>;
}

export function Card({ title, actions, children }: { title?: ReactNode; actions?: ReactNode } & Parent): JSX.Element {
  return <section className="card">{title && <div className="heading"><h2>{title}</h2><div className="buttons">{actions}</div></div>}{children}</section>;
}

export function Empty({ children }: Parent): JSX.Element {
  return <p className="empty">{children}</p>;
}

/** Omits the rows without a value. */
export function Facts({ rows }: { rows: Record<string, ReactNode> }): JSX.Element {
  return <dl>{Object.entries(rows).map(([name, value]) => value ? <div key={name}><dt>{name}</dt><dd>{value}</dd></div> : null)}</dl>;
}

export function Loaded<T>({ from, children }: { from: Loadable<T>; children: (data: T) => ReactNode }): JSX.Element {
  const { data, error } = from;
  const message = error?.status === 403 ? "Your role has no permission to view this page." : error?.message;
  return <>
    {error && <Notice tone="bad">{data !== undefined && "This information is out of date: "}{message}</Notice>}
    {data !== undefined ? children(data) : !error && <p className="empty" aria-busy="true">Loading…</p>}
  </>;
}

interface ActionProps extends Parent {
  needs: Role;
  project?: string;
  kind?: "primary" | "danger";
  /** Disables the button, and tells the user why. */
  obstacle?: string | false;
  onClick: () => void;
}

/** A button that changes the cluster. The button is hidden from users without the role, and disabled without a quorum. */
export function Action({ needs, project, kind, obstacle, onClick, children }: ActionProps): JSX.Element | null {
  const reason = useContext(ReadOnlyContext) ? "Nothing can be changed without a quorum" : obstacle || undefined;
  return useRole()(needs, project) ? <button type="button" className={kind} disabled={!!reason} title={reason} onClick={onClick}>{children}</button> : null;
}

export function Toggle({ label, options, value, onChange }:
  { label: string; options: Record<string, string>; value: string; onChange: (value: string) => void }): JSX.Element {
  return <div className="toggle" role="group" aria-label={label}>{Object.entries(options).map(([option, text]) =>
    <button type="button" key={option} aria-pressed={option === value} onClick={() => onChange(option)}>{text}</button>)}</div>;
}

export function Meter({ of, detail, round = Math.round }:
  { of?: Capacity | null; round?: (percent: number) => number; detail: (amount: Capacity) => string }): JSX.Element {
  if (!of?.total) return <span className="muted">Unknown</span>;
  const percent = round(100 * of.used / of.total);
  return <span className="meter">
    <span><b>{percent}{"\u00a0"}%</b> <span className="muted">{detail(of)}</span></span>
    <span className="bar"><span className={percent >= 90 ? "high" : ""} style={{ width: `${percent}%` }} /></span>
  </span>;
}

export function InstanceLink({ to }: { to: Named }): JSX.Element {
  return <a href={instanceHref(to)}>{nameOf(to)}</a>;
}

export function MemberLink({ name }: { name: string }): JSX.Element {
  return useRole()("viewer") && name ? <a href={url`#/member/${name}`}>{name}</a> : <>{name}</>;
}

export function Command({ text }: { text: string }): JSX.Element {
  const [label, setLabel] = useState("Copy");
  const copy = (): void => void navigator.clipboard.writeText(text).then(() => setLabel("Copied"), () => setLabel("Copying failed: select the text"));
  return <div className="command"><code>{text}</code><button type="button" onClick={copy}>{label}</button></div>;
}
