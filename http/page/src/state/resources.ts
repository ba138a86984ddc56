/** Keeps the API responses that are on screen up to date. Components that ask for the same path share one request. */
import { useCallback, useSyncExternalStore } from "react";

import { ApiError, get, messageOf } from "../api/client";
import { Store } from "./store";

/** After a failed refresh, `data` is the last response, unless the object is gone or forbidden. */
export interface Loadable<T> { data?: T; error?: ApiError }

export interface RefreshPolicy<T> {
  /** The delay of a refresh without an event; Infinity for none. */
  pollMs?: (data: T | undefined) => number;
  ignoresEvents?: boolean;
  load?: (path: string) => Promise<T>;
}

export const loadOnce = { pollMs: (): number => Infinity, ignoresEvents: true };

const burstMs = 200;  // a burst of events causes one refresh
const restFactor = 4;  // a slow request is repeated less often, so that a browser cannot keep a member busy
const restMaxMs = 5_000;
const retryMs = 5_000;

class Resource<T> extends Store<Loadable<T>> {
  users = 0;
  private timer = 0;
  private isLoading = false;
  private isOutdated = false;
  private isUrgent = false;
  private restMs = 0;

  constructor(private readonly path: string, readonly policy: RefreshPolicy<T>) {
    super({});
    void this.refresh();
  }

  invalidate(isUrgent: boolean): void {
    if (!this.isLoading && (isUrgent || !this.isOutdated)) this.schedule(isUrgent ? 0 : Math.max(burstMs, this.restMs));
    this.isOutdated = true;
    this.isUrgent ||= isUrgent;
  }

  private schedule(delayMs: number): void {
    clearTimeout(this.timer);
    if (delayMs === Infinity) return;
    this.timer = setTimeout(() => this.users > 0 && (document.hidden ? this.schedule(1_000) : this.refresh()), delayMs);
  }

  private async refresh(): Promise<void> {
    const began = performance.now();
    this.isLoading = true;
    this.isOutdated = this.isUrgent = false;
    let pollMs = retryMs;
    try {
      this.set({ data: await (this.policy.load ?? get<T>)(this.path) });
      pollMs = this.policy.pollMs?.(this.get().data) ?? 60_000;
    } catch (failure) {
      const error = failure instanceof ApiError ? failure : new ApiError(0, messageOf(failure));
      const isRefused = error.status >= 400 && error.status < 500;
      this.set({ data: isRefused ? undefined : this.get().data, error });
      if (isRefused) pollMs = Infinity;
    }
    this.isLoading = false;
    this.restMs = Math.min(restFactor * (performance.now() - began), restMaxMs);
    this.schedule(this.isUrgent ? burstMs : Math.max(this.isOutdated ? burstMs : pollMs, this.restMs));
  }
}

const resources = new Map<string, Resource<unknown>>();
const nothing = {};

export function refreshAll(isUrgent: boolean): void {
  for (const resource of resources.values()) if (!resource.policy.ignoresEvents) resource.invalidate(isUrgent);
}

/** Returns the current response for a path. Loads nothing if the path is false. */
export function useResource<T>(path: string | false, policy: RefreshPolicy<T> = {}): Loadable<T> {
  const key = `${policy.ignoresEvents} ${path}`;
  const subscribe = useCallback((listener: () => void) => {
    if (!path) return () => undefined;
    const resource = resources.get(key) ?? new Resource(path, policy as RefreshPolicy<unknown>);
    resources.set(key, resource);
    ++resource.users;
    const unsubscribe = resource.subscribe(listener);
    return () => {
      unsubscribe();
      setTimeout(() => --resource.users === 0 && resources.delete(key));  // the next view may need the same response
    };
  }, [key]);
  return useSyncExternalStore(subscribe, () => resources.get(key)?.get() ?? nothing) as Loadable<T>;
}
