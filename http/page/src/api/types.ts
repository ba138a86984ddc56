/** The fields of API objects that several views use. Optional fields are absent if the leader runs an earlier release. */

export type Config = Record<string, string>;
export interface Named { name: string; project: string }
export interface Capacity { used: number; total: number }

export interface Member {
  name: string;
  address: string;
  role: string;
  status: string;
  message: string;
  reachable: boolean;
  instances: number;
  instances_running: number;
  witness?: boolean;
  version?: string;
  failure_domain?: string;
  load?: number | null;
  cpu?: Capacity | null;
  memory?: Capacity | null;
  storage?: Capacity | null;
}

export interface Verdict extends Named {
  member: string;
  protected: boolean;
  possible: boolean;
  to: string;
  loss_seconds: number | null;
  why: string;
  replicas: { member: string; problem: string; age_ms?: number }[];
}

export interface Replica extends Named { member: string; on: string; age_ms: number | null; late: boolean; why: string }
export interface Drill extends Named { kind: string; vault: string; outcome: string; summary: string; remarks: string[] }
export interface Warning { uuid: string; status: string; kind?: string; title?: string; type: string; last_message: string; location: string; entity_url: string }
export interface MaintenancePlan { state: string; member: string; step: string; message: string; done: string[]; pending: string[]; output?: string }

export interface Vault {
  name: string;
  config: Config;
  resting: boolean;
  saved_at: string;
  error: string;
  restorable_at: string;
  check_error: string;
}

export interface Protection {
  assessed: boolean;
  protected: number;
  possible: number;
  drills_passed: number;
  drills_failed: number;
  drills_skipped: number;
  last_drill_at: string;
  unprotected_running?: number;
}

export interface Problem {
  id: string;
  kind: string;
  title: string;
  object: string;
  entity_url: string;
  project: string;
  member: string;
  cause: string;
  since: string;
  fixer: "operator" | "project";
  degrades: boolean;
  acknowledged: boolean;
  /** The UUID of the problem's warning; empty if there is none. */
  warning: string;
  action: string;
  steps: { text: string; command: string }[];
}

export interface ReplicaSummary {
  needed: number;
  synced: number;
  late: number;
  unreported: number;
  oldest: Named & { on: string; age_ms: number | null } | null;
}

export interface BackupSummary { instances: number; saved: number; oldest_at: string; unsaved: Named[] }

export interface Overview {
  state: string;
  reasons: string[];
  seen_by: string;
  version: string;
  quorum: { voters: number; needed: number; reachable: number; may_fail: number };
  members: Member[];
  operations: { id: string; member: string; description: string; since: string }[];
  observed_at?: string;
  unanswered?: string[];
  problems?: Problem[];
  problems_open?: number;
  replica_summary?: ReplicaSummary;
  backup_summary?: BackupSummary;
  mended?: string[];
  failures?: { member: string; description: string; error: string; at: string; instance?: string; project?: string }[];
  protection?: Protection;
  replicas?: Replica[];
  failover?: Verdict[];
  drills?: Drill[];
  vaults?: Vault[];
  maintenance?: MaintenancePlan | null;
}

export interface InstanceSummary extends Named {
  id: number;
  type: string;
  status: string;
  location: string;
  description: string;
  ephemeral: boolean;
  application: boolean;
  healing: string;
  evacuated_from?: string;
  replicas: string[];
}

export interface Instance extends Named {
  created_at: string;
  profiles: string[];
  config: Config;
  expanded_config: Config;
  expanded_devices: Record<string, Config>;
}

export interface Snapshot { name: string; created_at: string; expires_at: string }

export interface Image {
  fingerprint: string;
  project: string;
  type: string;
  size: number;
  architecture: string;
  cached: boolean;
  auto_update: boolean;
  uploaded_at: string;
  aliases: { name: string }[] | null;
  properties: Config | null;
}

export interface Network extends Named { type: string; managed: boolean; status: string; description: string; config: Config | null; used_by: string[] | null }
export interface Pool { name: string; driver: string; status: string; description: string; locations: string[] | null; used_by: string[] | null }

export interface TimelineEvent {
  number: number;
  time: string;
  action: string;
  source: string;
  project: string;
  context: Config;
  level: string;
  text: string;
  person: string;
  automatic: boolean;
}

export type Measure = "cpu" | "memory" | "disk_read" | "disk_written" | "network_received" | "network_sent";

export interface Usage extends Record<Measure, number[]> {
  from: number;
  to: number;
  step: number;
  time: number[];
  problems: Config;
  instances?: (Named & Record<Measure, number>)[];
}

export interface Revision { number: number; created_at: string; image_name: string; changes: string[]; outcome: string; failure: string }

export interface Application extends Named {
  state: string;
  message: string;
  replicas: number;
  serving: number;
  revision: number;
  strategy: string;
  unmounted_volumes: string[];
  instances: { name: string; revision: number; location: string; serving: boolean; reason: string }[];
  revisions: Revision[];
}
