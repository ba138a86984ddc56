import { el, mark, size, confirmAction, table } from "./dom.js";
import { linkTo } from "./instances.js";
import { change, Drill, Member, Overview, read, Replica, Verdict } from "./server.js";
import { View } from "./view.js";

/** Renders a server message as a list item, with incus and muster commands marked up for copying. */
function withCommands(told: string): HTMLElement {
  const parts = told.split(/((?:incus|muster) [a-z][^():;,]*)/);
  return el("li", {}, ...parts.map((part, n) => (n % 2 ? el("code", {}, part) : part)));
}

function diskOf(m: Member): HTMLElement | string {
  if (!m.disk || m.disk.total === 0) return "unknown";
  const used = m.disk.total - m.disk.free;
  const told = `${size(m.disk.free)} free of ${size(m.disk.total)}`;
  return el("span", {}, el("meter", { min: "0", max: "1", high: "0.9", value: String(used / m.disk.total), title: told }), ` ${told}`);
}

function buttonOf(m: Member, view: View): HTMLElement {
  const isAway = m.status === "Evacuated";
  const [verb, question] = isAway
    ? ["Restore", `Move the evacuated instances back to ${m.name}?`]
    : ["Evacuate", `Move or stop all instances of ${m.name} for maintenance?`];
  const act = async (): Promise<void> => {
    if (await confirmAction(question, verb))
      await view.work(`${verb} ${m.name}`, () =>
        change("POST", `/1.0/cluster/members/${encodeURIComponent(m.name)}/state`, { action: verb.toLowerCase() }));
  };
  return el("button", { click: () => void act(), disabled: !m.reachable }, verb);
}

function rowOf(m: Member, view: View): (HTMLElement | string)[] {
  const isGood = m.reachable && m.status !== "Offline" && m.status !== "Blocked";
  const status = el("span", { title: m.message }, mark(isGood, m.reachable ? m.status : "Cannot be reached"));
  return [el("a", { href: `#/instances?on ${m.name}` }, m.name), status, m.role,
    `${m.instances_running} of ${m.instances}`, typeof m.load === "number" ? `${m.load}\u00a0%` : "unknown", diskOf(m), buttonOf(m, view)];
}

function tile(value: string, what: string): HTMLElement {
  return el("div", { class: "tile" }, el("b", {}, value), el("span", { class: "faint" }, what));
}

const replicasMax = 10;

/** Renders the replicas that would lose the most data in a failover: late replicas first, then the oldest. */
function showReplicas(all: Replica[]): HTMLElement {
  const age = (r: Replica): number => r.age_ms ?? Number.MAX_SAFE_INTEGER;
  const worst = [...all].sort((a, b) => Number(b.late) - Number(a.late) || age(b) - age(a)).slice(0, replicasMax);
  return el("div", {}, el("h2", {}, all.length > replicasMax ? `The oldest of ${all.length} replicas` : "Replicas"),
    table(["Instance", "On", "Replica on", "Age"], worst.map((r) => [el("a", { href: linkTo(r) }, r.name), r.member, r.on || "no member",
      mark(!r.late, r.age_ms === null ? "not synced yet" : `${Math.round(r.age_ms / 1000)} s`)])));
}

/** Lists the protected instances: first those that cannot fail over, then those that would lose the most. */
function showFailover(verdicts: Verdict[]): HTMLElement | null {
  const all = verdicts.filter((v) => v.protected);
  if (all.length === 0) return null;
  const worst = [...all].sort((a, b) => Number(a.possible) - Number(b.possible) || (b.loss_seconds ?? 0) - (a.loss_seconds ?? 0));
  const outcome = (v: Verdict): string =>
    !v.possible ? `No: ${v.why}` : v.loss_seconds === null ? `To ${v.to}, from its image` : `To ${v.to}, losing up to ${v.loss_seconds} s`;
  return el("div", {}, el("h2", {}, `${all.filter((v) => v.possible).length} of ${all.length} protected instances can fail over`),
    table(["Instance", "On", "Failover"],
      worst.slice(0, replicasMax).map((v) => [el("a", { href: linkTo(v) }, v.name), v.member, mark(v.possible, outcome(v))])));
}

/** Lists the last drills. The server sends the failures first. */
function showDrills(all: Drill[]): HTMLElement {
  return el("div", {}, el("h2", {}, `${all.filter((d) => d.outcome === "passed").length} of ${all.length} drills passed`),
    table(["Instance", "Drill", "Result", "Remarks"], all.slice(0, replicasMax).map((d) =>
      [el("a", { href: linkTo(d) }, d.name), d.vault ? `${d.kind} from ${d.vault}` : d.kind, mark(d.outcome === "passed", d.summary), d.remarks.join("; ")])));
}

/** Fetches the cluster overview, and shows the cluster's state in the page header. */
export async function readOverview(view: View): Promise<Overview> {
  const o = await read<Overview>("/1.0/cluster/overview");
  view.showClusterState(o.state === "well", o.state);
  return o;
}

const noQuorum = "Start the offline members. If they are permanently lost, stop this member, and then run: muster recover";

/** Renders the overview page: whether the cluster is healthy and, if it is not, what the operator can do. */
export async function showOverview(view: View): Promise<HTMLElement> {
  const o = await readOverview(view);
  const q = o.quorum;
  const total = (count: (m: Member) => number): number => o.members.reduce((sum, m) => sum + count(m), 0);
  const state = o.state === "well" ? "The cluster is healthy" : o.state === "degraded" ? "The cluster is degraded" : "No quorum: nothing can be changed";
  const reasons = o.state === "no quorum" ? [noQuorum, ...o.reasons] : o.reasons;
  return el("section", {},
    el("h1", {}, mark(o.state === "well", state)),
    reasons.length > 0 && el("ul", { class: "told", "aria-label": "Problems" }, ...reasons.map(withCommands)),
    o.mended.length > 0 && el("p", { class: "faint" }, `Repaired automatically: ${o.mended.join("; ")}`),
    el("div", { class: "tiles" },
      tile(`${q.reachable} of ${q.voters}`, `voters reachable, ${q.needed} needed`),
      tile(String(q.may_fail), q.may_fail === 1 ? "more may fail" : "more may fail at once"),
      tile(String(o.members.length), "members"),
      tile(`${total((m) => m.instances_running)} of ${total((m) => m.instances)}`, "instances running")),
    el("h2", {}, "Members"),
    table(["Name", "State", "Role", "Running", "Load", "Disk", ""], o.members.map((m) => rowOf(m, view))),
    o.maintenance ? el("div", {}, el("h2", {}, "Rolling maintenance"), table(["State", "Member", "Step", "Detail"],
      [[mark(o.maintenance.state !== "failed", o.maintenance.state), o.maintenance.member, o.maintenance.step, o.maintenance.message]])) : null,
    showFailover(o.failover ?? []),
    o.drills?.length ? showDrills(o.drills) : null,
    o.replicas?.length ? showReplicas(o.replicas) : null,
    el("h2", {}, "Running operations"),
    o.operations.length === 0 ? el("p", { class: "faint" }, "None") :
      table(["Operation", "Member", "Started"], o.operations.map((w) => [w.description, w.member, new Date(w.since).toLocaleTimeString()])),
    o.failures?.length ? el("div", {}, el("h2", {}, "Failed in the last day"), table(["Operation", "Member", "Time", "Error"],
      o.failures.map((f) => [mark(false, f.description), f.member, new Date(f.at).toLocaleTimeString(), f.error]))) : null,
    el("p", { class: "faint" }, `Reported by ${o.seen_by}, muster ${o.version}`));
}
