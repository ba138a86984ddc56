import { change, url } from "../api/client";
import type { Application, Config, Image, Named, Revision } from "../api/types";
import { Loaded, Notice } from "../components/basics";
import { Dialog, Field, Values } from "../components/dialog";
import { loadOnce, useResource } from "../state/resources";

export function applicationPath({ name, project }: Named): string {
  return url`/1.0/applications/${name}?project=${project}`;
}

export function profilePath({ name, project }: Named): string {
  return url`/1.0/profiles/${name}?project=${project}`;
}

function Consequences({ of }: { of: Application }): JSX.Element {
  return <Notice tone="warning">
    An instance that is replaced or removed loses all files outside its volumes{of.unmounted_volumes.length > 0 && `, including ${of.unmounted_volumes.join(", ")}`}.{" "}
    {of.strategy === "stop-first" ? "Each instance stops before its replacement starts." : "Each replacement starts before the old instance stops."}
  </Notice>;
}

export function UpdateDialog({ application }: { application: Application }): JSX.Element {
  const profile = useResource<{ config: Config }>(profilePath(application), loadOnce);
  const aliases = useResource<Image[]>(url`/1.0/images?recursion=1&project=${application.project}`).data?.flatMap((image) => image.aliases ?? []) ?? [];
  const save = (value: Values): Promise<unknown> => {
    const edited = ["application.image", "application.replicas"].filter((key) => value(key) !== profile.data?.config[key]);
    return change("PATCH", profilePath(application), { config: Object.fromEntries(edited.map((key) => [key, value(key)])) });
  };
  return <Dialog title={`Update ${application.name}`} verb="Roll out" isReady={!!profile.data} onSubmit={save}>
    <Loaded from={profile}>{({ config }) => <>
      <Field label="Image" name="application.image" required autoFocus list="aliases" defaultValue={config["application.image"]} hint="The alias or fingerprint of an image in this project." />
      <Field label="Instances" name="application.replicas" type="number" min={0} required defaultValue={config["application.replicas"]} />
    </>}</Loaded>
    <datalist id="aliases">{aliases.map(({ name }) => <option key={name} value={name} />)}</datalist>
    <Consequences of={application} />
  </Dialog>;
}

export function RestartDialog({ application }: { application: Application }): JSX.Element {
  return <Dialog title={`Replace all instances of ${application.name}?`} verb="Replace" onSubmit={() => change("POST", applicationPath(application), { action: "restart" })}>
    <Consequences of={application} />
  </Dialog>;
}

export function UndoDialog({ application, revision }: { application: Application; revision: Revision }): JSX.Element {
  return <Dialog title={`Roll ${application.name} back to revision ${revision.number}?`} verb="Roll back"
    onSubmit={() => change("POST", applicationPath(application), { action: "undo", revision: revision.number })}>
    <p>The application gets the image ({revision.image_name}) and the settings of that revision, as a new revision. Data in volumes is not rolled back.</p>
    <Consequences of={application} />
  </Dialog>;
}
