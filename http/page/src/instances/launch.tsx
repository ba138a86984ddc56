import { useState } from "react";

import { begin, finish, url } from "../api/client";
import type { Config, Image, Network, Pool } from "../api/types";
import { Action, Loaded } from "../components/basics";
import { Checkbox, Dialog, Field, openDialog, Option, Select, Values } from "../components/dialog";
import { typeName } from "../components/states";
import { useResource } from "../state/resources";
import { selectedProject, useProjects, useRole } from "../state/session";
import { runTask } from "../state/tasks";
import { useTargets } from "./actions";
import { parseSize } from "./limits";

export function imageName(image: Image): string {
  return image.aliases?.[0]?.name ?? (image.properties?.["description"] || image.fingerprint.slice(0, 12));
}

function requestOf(value: Values, image: Image | undefined, devices: object): object {
  const isOci = value("type") === "oci";
  return {
    name: value("name"),
    type: image?.type ?? (isOci ? "container" : value("type")),
    start: !!value("start"),
    profiles: [...new Set(["default", value("profile") || "default"])],
    source: image ? { type: "image", fingerprint: image.fingerprint }
      : { type: "image", mode: "pull", protocol: isOci ? "oci" : "simplestreams", server: value("server"), alias: value("alias") },
    config: { "limits.cpu": value("cpu") || undefined, "limits.memory": parseSize("Memory", value("memory")) || undefined },
    devices,
  };
}

function LaunchDialog({ projects }: { projects: string[] }): JSX.Element {
  const [project, setProject] = useState(projects.find((name) => name === selectedProject.get()) ?? projects[0] ?? "default");
  const [chosen, choose] = useState("");
  const [extra, setExtra] = useState("");
  const images = useResource<Image[]>(url`/1.0/images?recursion=1&project=${project}`);
  const networks = useResource<Network[]>(url`/1.0/networks?recursion=1&project=${project}`).data ?? [];
  const profiles = useResource<{ name: string; config: Config; devices: Record<string, Config> }[]>(url`/1.0/profiles?recursion=1&project=${project}`).data ?? [];
  const pools = useResource<Pool[]>("/1.0/storage-pools?recursion=1").data ?? [];
  const targets = useTargets().data ?? [];
  const image = images.data?.find(({ fingerprint }) => !chosen || fingerprint === chosen);
  const launch = async (value: Values): Promise<void> => {
    const operation = await begin(url`/1.0/instances?project=${project}` + (value("target") && url`&target=${value("target")}`),
      requestOf(value, image, chosenDevices(value)));
    runTask(`Launch ${value("name")}`, () => finish(operation));
  };
  const applied = ["default", extra].flatMap((name) => profiles.filter((profile) => profile.name === name));
  const config = Object.fromEntries(applied.flatMap((profile) => Object.entries(profile.config)));
  const devices = Object.fromEntries(applied.flatMap((profile) => Object.entries(profile.devices)));
  const nic = Object.keys(devices).find((name) => devices[name]?.["type"] === "nic") ?? "eth0";
  const root = Object.keys(devices).find((name) => devices[name]?.["path"] === "/") ?? "root";
  const inherited = (value: string | undefined, otherwise: string): string => value ? `${value} (profile)` : otherwise;
  const unlimited = image?.type === "container" ? "No limit" : "Default";
  // The choices replace the profiles' devices, whatever their names are.
  const chosenDevices = (value: Values): object => ({
    ...(value("pool") && { [root]: { ...devices[root], type: "disk", path: "/", pool: value("pool") } }),
    ...(value("network") && { [nic]: { type: "nic", name: devices[nic]?.["name"], network: value("network") } }),
  });
  return <Dialog title="Launch an instance" verb="Launch" isReady={!!images.data} onSubmit={launch}>
    <div className="pair">
      <Field label="Name" name="name" required maxLength={63} hint="Letters, digits and hyphens." />
      <Select label="Project" options={projects} value={project} onChange={(name) => { setProject(name); choose(""); setExtra(""); }} />
    </div>
    <Loaded from={images}>{(all) => <>
      <Select label="Image" value={image?.fingerprint ?? "remote"} onChange={choose}
        options={[...all.map((one): Option => [one.fingerprint, `${imageName(one)} (${typeName(one.type)})`]), ["remote", "Download from an image server…"]]} />
      {!image && <>
        <Field label="Image server" name="server" type="url" required defaultValue="https://images.linuxcontainers.org" />
        <div className="pair">
          <Field label="Image name" name="alias" required hint="Such as debian/13." />
          <Select label="Type" name="type" options={[["container", "Container"], ["virtual-machine", "VM"], ["oci", "Container from an OCI registry"]]} />
        </div>
      </>}
    </>}</Loaded>
    <div className="pair">
      <Field label="CPUs" name="cpu" placeholder={inherited(config["limits.cpu"], unlimited)} hint="A number, such as 2." />
      <Field label="Memory" name="memory" placeholder={inherited(config["limits.memory"], unlimited)} hint="Such as 512MiB or 4GiB." />
      <Select label="Network" name="network" options={[["", inherited(devices[nic]?.["network"] ?? devices[nic]?.["nictype"], "None")],
        ...networks.filter((network) => network.managed).map((network) => network.name)]} />
      <Select label="Storage pool" name="pool" options={[["", inherited(devices[root]?.["pool"], "Default")], ...pools.map((pool) => pool.name)]} />
      <Select label="Additional profile" name="profile" value={extra} onChange={setExtra}
        options={[["", "None"], ...profiles.map((profile) => profile.name).filter((name) => name !== "default")]} />
      {targets.length > 1 && <Select label="Member" name="target" options={[["", "Automatic"], ...targets]} />}
    </div>
    <Checkbox label="Start the instance" name="start" defaultChecked />
  </Dialog>;
}

export function LaunchAction(): JSX.Element | null {
  const hasRole = useRole();
  const projects = useProjects().filter((project) => hasRole("operator", project));
  return projects.length === 0 ? null
    : <Action needs="operator" project={projects[0]} kind="primary" onClick={() => openDialog(<LaunchDialog projects={projects} />)}>Launch instance</Action>;
}
