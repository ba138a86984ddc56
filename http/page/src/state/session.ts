/** The user's roles and selected project, and the responses that many views share. */
import { createContext, useContext } from "react";

import { url } from "../api/client";
import type { InstanceSummary, Overview, Warning } from "../api/types";
import { Loadable, useResource } from "./resources";
import { decode } from "./route";
import { Store, useStore } from "./store";

const roles = ["viewer", "user", "operator", "admin"] as const;
export type Role = typeof roles[number];
export interface Access { cluster: Role; projects: Record<string, Role> }

export const AccessContext = createContext<Access | null>(null);
/** True while the cluster is known to have no quorum. */
export const ReadOnlyContext = createContext(false);

/** True while the page cannot be refreshed. */
export const StaleContext = createContext(false);

/** Returns a test for a role in a project, or in the cluster. This only hides controls: the server checks every request. */
export function useRole(): (role: Role, project?: string) => boolean {
  const access = useContext(AccessContext);
  return (role, project = "") => [access?.cluster, access?.projects[project]].some((own) => own && roles.indexOf(own) >= roles.indexOf(role));
}

/** Empty for all projects. */
export const selectedProject = new Store("");

export function useProjectQuery(): string {
  const project = useStore(selectedProject);
  return project ? url`project=${project}` : "all-projects=true";
}

export function useProjects(): string[] {
  return (useResource<string[]>("/1.0/projects").data ?? []).map((path) => decodeURIComponent(path.slice("/1.0/projects/".length)));
}

/** Polls, because no event reports usage, the age of replicas or the loss of the quorum. */
export function useOverview(): Loadable<Overview> {
  return useResource<Overview>(useRole()("viewer") && "/1.0/cluster/overview?summary=true", { pollMs: (o) => o?.state === "well" ? 10_000 : 2_000 });
}

export function useInstances(projectQuery: string): Loadable<InstanceSummary[]> {
  return useResource(`/1.0/instances?recursion=1&summary=true&${projectQuery}`);
}

/** Returns the unresolved warnings about the object at a path, which is not percent-encoded. */
export function useWarnings(path: string, project = "default"): Warning[] {
  return (useResource<Warning[]>("/1.0/warnings?recursion=1&all-projects=true&titles=true").data ?? []).filter((warning) => {
    const [subject = "", query] = warning.entity_url.split("?");
    return warning.status !== "resolved" && decode(subject) === path && (new URLSearchParams(query).get("project") ?? "default") === project;
  });
}
