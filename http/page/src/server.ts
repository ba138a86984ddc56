/** The web UI's requests to the member that serves it. They use the same REST API as every other client. */

export interface Member {
  name: string;
  role: string;
  status: string;
  message: string;
  reachable: boolean;
  load?: number | null;
  disk: { total: number; free: number } | null;
  instances: number;
  instances_running: number;
}

export interface Work {
  id: string;
  member: string;
  description: string;
  since: string;
}

export interface Replica {
  name: string;
  project: string;
  member: string;
  on: string;
  age_ms: number | null;
  late: boolean;
}

export interface Verdict {
  name: string;
  project: string;
  member: string;
  protected: boolean;
  possible: boolean;
  to: string;
  loss_seconds: number | null;
  why: string;
}

export interface Drill {
  name: string;
  project: string;
  kind: string;
  vault: string;
  outcome: string;
  summary: string;
  remarks: string[];
}

export interface Overview {
  state: string;
  reasons: string[];
  mended: string[];
  seen_by: string;
  version: string;
  quorum: { voters: number; needed: number; reachable: number; may_fail: number };
  members: Member[];
  operations: Work[];
  failures?: { member: string; description: string; error: string; at: string }[];
  replicas?: Replica[];  // absent if the leader runs an older build
  failover?: Verdict[];
  drills?: Drill[];
  maintenance?: { state: string; member: string; step: string; message: string } | null;
}

export interface Instance {
  name: string;
  project: string;
  status: string;
  location: string;
  description: string;
  created_at: string;
  profiles: string[];
  config: Record<string, string>;
}

interface Envelope<T> {
  type: string;
  error?: string;
  operation: string;
  metadata: T;
}

export class Refusal extends Error {
  constructor(readonly status: number, told: string) {
    super(told);
  }
}

const answerTimeMs = 30_000;

async function answerOf(method: string, path: string, body?: unknown, timeMs = answerTimeMs): Promise<Response> {
  const end = new AbortController();
  const late = setTimeout(() => end.abort(new Error("the request timed out")), timeMs);
  const asked: RequestInit = { method, signal: end.signal };
  if (body !== undefined) {
    asked.headers = { "Content-Type": "application/json" };
    asked.body = JSON.stringify(body);
  }
  return fetch(path, asked).finally(() => clearTimeout(late));
}

async function envelopeOf<T>(answer: Response): Promise<Envelope<T>> {
  const said = (await answer.json()) as Envelope<T>;
  if (!answer.ok || said.type === "error") throw new Refusal(answer.status, said.error ?? answer.statusText);
  return said;
}

export async function read<T>(path: string): Promise<T> {
  return (await envelopeOf<T>(await answerOf("GET", path))).metadata;
}

export async function text(path: string): Promise<string> {
  const answer = await answerOf("GET", path);
  if (!answer.ok) await envelopeOf(answer);
  return answer.text();
}

/** Sends a POST request that starts an operation, and returns the operation without waiting for it. */
export async function begin<T>(path: string, body: unknown): Promise<{ id: string; metadata: T }> {
  return (await envelopeOf<{ id: string; metadata: T }>(await answerOf("POST", path, body))).metadata;
}

/** Sends a request that changes something, and waits until its operation has finished. */
export async function change(method: string, path: string, body: unknown): Promise<void> {
  const workTimeS = 3600;
  const said = await envelopeOf(await answerOf(method, path, body));
  if (said.type !== "async") return;
  const wait = `${said.operation}/wait?timeout=${workTimeS}`;
  const ended = await envelopeOf<{ err: string; status_code: number }>(await answerOf("GET", wait, undefined, workTimeS * 1000));
  if (ended.metadata.err) throw new Refusal(ended.metadata.status_code, ended.metadata.err);
}

export function socket(path: string): WebSocket {
  const url = new URL(path, location.href);
  url.protocol = location.protocol === "https:" ? "wss:" : "ws:";
  return new WebSocket(url);
}

export function pathOf(i: { name: string; project: string }, below = ""): string {
  return `/1.0/instances/${encodeURIComponent(i.name)}${below}?project=${encodeURIComponent(i.project)}`;
}
