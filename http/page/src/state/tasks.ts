/** The actions that this browser tab has started. */
import { ApiError, get, instancePath, messageOf } from "../api/client";
import type { InstanceSummary } from "../api/types";
import { nameOf, subjectOf } from "../format";
import { refreshAll } from "./resources";
import { Store } from "./store";

export interface Task { id: number; title: string; state: "running" | "done" | "failed"; detail: string }

export const tasks = new Store<Task[]>([]);
const successShownMs = 8_000;
const parallelMax = 3;
let lastId = 0;

export function dismiss(id: number): void {
  tasks.set(tasks.get().filter((task) => task.id !== id));
}

/** Shows the progress and the outcome of an action. A failure stays until it is dismissed, and so does a report that `work` returns. */
export function runTask(title: string, work: (progress: (detail: string) => void) => Promise<unknown>): void {
  const id = ++lastId;
  const update = (state: Task["state"], detail: string): void => tasks.set(tasks.get().map((task) => task.id === id ? { ...task, state, detail } : task));
  tasks.set([...tasks.get().filter((task) => task.state !== "done"), { id, title, state: "running", detail: "" }]);
  void work((detail) => update("running", detail)).then((report) => {
    update("done", typeof report === "string" ? report : "");
    if (typeof report !== "string") setTimeout(dismiss, successShownMs, id);
  }, (error) => update("failed", messageOf(error))).finally(() => refreshAll(true));
}

/** Reads an instance again, and fails if its name now belongs to another instance. */
export async function reread(instance: InstanceSummary): Promise<InstanceSummary> {
  const now = await get<InstanceSummary>(`${instancePath(instance)}&summary=true`);
  if (now.id !== instance.id) throw new ApiError(409, "Another instance has taken this name in the meantime. Nothing was changed.");
  return now;
}

/** Applies an action to each instance. A failure does not stop the others. */
export function runForEach(verb: string, instances: InstanceSummary[], work: (instance: InstanceSummary) => Promise<unknown>): void {
  runTask(`${verb} ${subjectOf(instances)}`, async (progress) => {
    const waiting = [...instances];
    const failures: string[] = [];
    let succeeded = 0;
    const count = (): string[] => instances.length > 1 ? [`${succeeded} of ${instances.length} succeeded`] : [];
    const warnOnLeave = (event: Event): void => event.preventDefault();  // the browser sends the remaining requests
    addEventListener("beforeunload", warnOnLeave);
    await Promise.all(Array.from({ length: parallelMax }, async () => {
      while (waiting.length > 0) {
        const next = waiting.shift() as InstanceSummary;
        await reread(next).then(work).then(() => ++succeeded, (error) => failures.push(`${nameOf(next)}: ${messageOf(error)}`));
        progress(count().join());
      }
    }));
    removeEventListener("beforeunload", warnOnLeave);
    if (failures.length > 0) throw new Error([...count(), ...failures].join("\n"));
  });
}
