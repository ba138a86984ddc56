/** Requests to the member that serves the web UI. They use the same REST API as every other client. */
import type { Named } from "./types";

interface Envelope<T> { type: string; error?: string; metadata: T }
export interface Operation<T = unknown> { id: string; err: string; status: string; status_code: number; metadata: T }

export class ApiError extends Error {
  /** @param status the HTTP status, or 0 if there was no response */
  constructor(readonly status: number, message: string) {
    super(message);
  }
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** A template tag that percent-encodes the values, so that a name cannot change the structure of a URL. */
export function url(parts: TemplateStringsArray, ...values: (string | number)[]): string {
  return String.raw(parts, ...values.map(encodeURIComponent));
}

export function instancePath(instance: Named, below = ""): string {
  return url`/1.0/instances/${instance.name}` + below + url`?project=${instance.project}`;
}

export const unknownOutcome = "The request may have taken effect: check the timeline before you try again.";

const requestTimeoutMs = 60_000;
const operationTimeoutMs = 24 * 3_600_000;

const pendingReads = new Set<AbortController>();

/** Fails the pending reads, except the waits for operations. */
export function abortReads(): void {
  for (const read of pendingReads) read.abort();
}

async function exchange(method: string, path: string, body?: unknown, signal?: AbortSignal): Promise<string> {
  const timeout = new AbortController();
  signal?.addEventListener("abort", () => timeout.abort());
  if (method === "GET" && !path.startsWith("/1.0/operations/")) pendingReads.add(timeout);
  const timer = setTimeout(() => timeout.abort(), requestTimeoutMs);
  const content = body === undefined ? {} : { headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) };
  let response: Response;
  let text: string;
  try {
    response = await fetch(path, { method, signal: timeout.signal, ...content });
    text = await response.text();
  } catch {
    const advice = method === "GET" ? "" : ` ${unknownOutcome}`;
    throw new ApiError(0, `The member that serves this page does not answer.${advice}`);
  } finally {
    clearTimeout(timer);
    pendingReads.delete(timeout);
  }
  if (response.ok) return text;
  const isJson = response.headers.get("Content-Type")?.startsWith("application/json");
  throw new ApiError(response.status, (isJson ? (JSON.parse(text) as Envelope<null>).error : text.trim()) || response.statusText);
}

export function getText(path: string, signal?: AbortSignal): Promise<string> {
  return exchange("GET", path, undefined, signal);
}

export async function get<T>(path: string): Promise<T> {
  return (JSON.parse(await getText(path)) as Envelope<T>).metadata;
}

/** Starts an operation, and returns as soon as the server has accepted the request. */
export async function begin<T = unknown>(path: string, body: unknown): Promise<Operation<T>> {
  return (JSON.parse(await exchange("POST", path, body)) as Envelope<Operation<T>>).metadata;
}

/** Waits for an operation, and returns its metadata. Each request is short, because a browser opens only six connections. */
export async function finish<T>(operation: Operation<T>): Promise<T> {
  for (const deadline = Date.now() + operationTimeoutMs; Date.now() < deadline;) {
    const now = await get<Operation<T>>(url`/1.0/operations/${operation.id}/wait?timeout=2`).catch((error: unknown) => {
      const isLost = error instanceof ApiError && [0, 404, 503].includes(error.status);
      throw isLost ? new Error(`${unknownOutcome} ${error.message}`) : error;
    });
    if (now.status_code === 200) return now.metadata;
    if (now.status_code > 200) throw new Error(now.err || now.status);
  }
  throw new Error(`Operation ${operation.id} is still running after a day. Follow it with: incus operation list`);
}

/** Sends a change, and waits for its operation if there is one. */
export async function change<T = unknown>(method: string, path: string, body?: unknown): Promise<T> {
  const response = JSON.parse(await exchange(method, path, body)) as Envelope<unknown>;
  return response.type === "async" ? finish(response.metadata as Operation<T>) : response.metadata as T;
}

export function socketUrl(path: string): string {
  return `${location.protocol === "https:" ? "wss" : "ws"}://${location.host}${path}`;
}

export interface Channels { fds: Record<string, string> }

export function channelUrl(session: Operation<Channels>, name: string): string {
  return socketUrl(url`/1.0/operations/${session.id}/websocket?secret=${session.metadata.fds[name] ?? ""}`);
}
