import type { Overview } from "../api/types";
import { Status, Tone } from "../components/basics";
import { ago, duration, isSet, nameOf, plural, sum } from "../format";

interface Finding { tone: Tone; value: string; detail: string }

const unreported: Finding = { tone: "neutral", value: "Unknown", detail: "The leader runs an earlier release" };

function failover({ state, protection, members }: Overview): Finding {
  if (state === "no quorum") return { tone: "bad", value: "None", detail: "A failover needs a quorum" };
  if (!protection?.assessed) return { tone: "neutral", value: "Unknown", detail: "The cluster did not report a verdict" };
  const all = sum(members, (member) => member.instances);
  const blocked = protection.protected - protection.possible;
  const unprotected = protection.unprotected_running ?? 0;
  const others = all - protection.protected - unprotected;
  const details = [blocked > 0 && `${blocked} protected but not ready`, unprotected > 0 && `${unprotected} running without protection`,
    others > 0 && `${others} stopped or part of an application`].filter(Boolean);
  return {
    tone: blocked > 0 ? "bad" : all > 0 && protection.protected >= Math.max(1, sum(members, (member) => member.instances_running)) ? "good" : "neutral",
    value: `${protection.possible} of ${all}`,
    detail: details.join(", ") || (all > 0 ? "Every instance is protected" : "No instances yet"),
  };
}

function oldestReplica({ replica_summary: summary, members }: Overview): Finding {
  if (!summary) return unreported;
  const { oldest, needed, synced, late } = summary;
  const lacking = summary.unreported > 0 ? `No report on ${plural(summary.unreported, "instance")}` : "";
  if (!oldest) return lacking ? { tone: "warning", value: "Unknown", detail: lacking } : { tone: "neutral", value: "None", detail: "No instance has replicas" };
  const isUnreachable = members.some((member) => member.name === oldest.on && !member.reachable);
  return {
    tone: late > 0 ? "bad" : synced < needed || lacking ? "warning" : "good",
    value: oldest.age_ms === null ? "Not synced" : `${duration(oldest.age_ms)} old`,
    detail: [`Replica of ${nameOf(oldest)}${oldest.on && ` on ${oldest.on}`}${isUnreachable ? ", which cannot be reached" : ""}`,
      `${synced} of ${plural(needed, "replica")} synced`, lacking].filter(Boolean).join(". "),
  };
}

function lastDrill({ protection }: Overview): Finding {
  if (!protection || !isSet(protection.last_drill_at)) return { tone: "neutral", value: "Never", detail: "A drill tests a failover on a copy" };
  const { drills_passed: passed, drills_failed: failed, drills_skipped: skipped } = protection;
  return {
    tone: failed > 0 ? "bad" : skipped > 0 ? "warning" : "good",
    value: ago(protection.last_drill_at),
    detail: `${passed} of ${plural(passed + failed + skipped, "drill")} passed`,
  };
}

function backups({ vaults = [], backup_summary: summary }: Overview): Finding {
  const [latest] = [...vaults].sort((a, b) => Date.parse(b.restorable_at) - Date.parse(a.restorable_at));
  if (!latest) return { tone: "neutral", value: "No backups", detail: "No vault is set up" };
  if (!summary) return unreported;
  const failing = vaults.find((vault) => vault.error || vault.check_error || vault.resting);
  return {
    tone: failing ? "bad" : summary.saved === summary.instances && isSet(latest.restorable_at) ? "good" : "warning",
    value: `${summary.saved} of ${summary.instances}`,
    detail: failing ? `Vault ${failing.name} needs attention`
      : `${isSet(summary.oldest_at) ? `Oldest backup: ${ago(summary.oldest_at)}. ` : ""}Last verified: ${ago(latest.restorable_at).toLowerCase()}`,
  };
}

function Tile({ title, href, finding }: { title: string; href: string; finding: Finding }): JSX.Element {
  return <a className="card tile" href={href}><span>{title}</span><b><Status tone={finding.tone}>{finding.value}</Status></b><small>{finding.detail}</small></a>;
}

export function ProtectionTiles({ overview }: { overview: Overview }): JSX.Element {
  return <div className="tiles">
    <Tile title="Would fail over now" href="#/protection" finding={failover(overview)} />
    <Tile title="Oldest replica" href="#/protection" finding={oldestReplica(overview)} />
    <Tile title="Last drill" href="#/protection" finding={lastDrill(overview)} />
    <Tile title="Instances with a backup" href="#/backups" finding={backups(overview)} />
  </div>;
}
