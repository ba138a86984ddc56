#include "tools/status/screen.hpp"

#include "tools/status/drills.hpp"
#include "tools/status/maintenance.hpp"
#include "tools/status/problem_lines.hpp"
#include "tools/status/replicas.hpp"
#include "tools/status/vault_screens.hpp"

#include <algorithm>

namespace muster::tools {

namespace {

using row = std::vector<std::string>;

std::vector<json_object> list(const json_object& of, const char* field) {
  return of.objects(field).value_or(std::vector<json_object>{});
}

std::string quorum_sentence(const json_object& q, const std::string& state) {
  const auto voters = q.number("voters");
  const auto text = std::to_string(q.number("needed")) + " of " + std::to_string(voters) +
                    " voters needed, " + std::to_string(q.number("reachable")) + " reachable: ";
  if (state == "no quorum") return text + "writes are refused";
  if (voters <= 1) return text + "none may fail, every write is durable on one server only";
  const auto may_fail = q.number("may_fail");
  return text + (may_fail == 0 ? "no more" : std::to_string(may_fail) + " more") + " may fail";
}

/// Computes the usage like df: without the blocks that are reserved for root, and rounded up.
std::string disk_of(const json_object& m) {
  const auto disk = m.object("disk");
  const auto used = disk.number("used", disk.number("total") - disk.number("free"));
  const auto size = used + disk.number("free");
  if (size <= 0) return "-";
  const auto shift = size >> 30 == 0 ? 20 : 30;
  return std::to_string((used * 100 + size - 1) / size) + "% of " +
         std::to_string(((size >> (shift - 1)) + 1) / 2) + (shift == 20 ? "MiB" : "GiB");
}

/// Without a quorum nobody is online, and some can be reached.
std::string status_of(const json_object& m) {
  if (!m.flag("reachable")) return "unreachable";
  if (m.flag("catching_up")) return "catching up";
  const auto status = m.text("status");
  return status == "Offline" ? "reachable" : status;
}

row row_of(const json_object& m) {
  const auto beat = m.number("beat_age_ms", -1);
  const auto text = [&](const char* field) { return std::to_string(m.number(field)); };
  return {one_line(m.text("name")),
          m.text("role"),
          status_of(m),
          m.has("lag") ? text("lag") : "-",
          beat < 0 ? "-" : std::to_string(beat) + "ms",
          disk_of(m),
          m.flag("witness") ? "witness" : text("instances_running") + " of " + text("instances"),
          text("warnings"),
          m.text("address")};
}

std::string part(const char* title, const std::string& lines) {
  return lines.empty() ? "" : "\n" + std::string(title) + "\n" + lines;
}

std::string work_of(const json_object& seen) {
  std::string text;
  for (const auto& o : list(seen, "operations"))
    text += "  " + one_line(o.text("member") + ": " + o.text("description")) + ", since " +
            o.text("since").substr(0, 19) + "\n";
  for (const auto& i : list(seen, "image_copies"))
    text += "  " + one_line(i.text("member")) + ": image " + i.text("fingerprint").substr(0, 12) +
            " is being copied, " +
            std::to_string(i.number("here") * 100 / std::max<std::int64_t>(1, i.number("size"))) +
            "%\n";
  return text;
}

std::string counted(std::int64_t count, const std::string& noun) {
  return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

std::string replicas_line(const json_object& seen) {
  constexpr std::int64_t second_ms = 1000;
  const auto summary = seen.object("replica_summary");
  if (summary.number("needed") == 0) return "";
  auto text = "replicas " + std::to_string(summary.number("synced")) + " of " +
              std::to_string(summary.number("needed")) + " synced";
  if (const auto oldest = summary.object("oldest"); oldest.has("age_ms"))
    text += ", the oldest " + std::to_string(oldest.number("age_ms") / second_ms) + " s ago";
  if (const auto unreported = summary.number("unreported"); unreported != 0)
    text += ", no report on " + counted(unreported, "instance");
  return text + ": muster status replicas\n";
}

/// Says how many instances have a backup in any vault, and names the first of the others.
std::string backups_line(const json_object& seen) {
  constexpr std::int64_t named_max = 5;
  const auto summary = seen.object("backup_summary");
  const auto all = summary.number("instances");
  const auto saved = summary.number("saved");
  if (all == 0 || list(seen, "vaults").empty()) return "";
  auto text =
      "backups  " + std::to_string(saved) + " of " + counted(all, "instance") + " backed up";
  if (saved != 0) text += ", the oldest at " + summary.text("oldest_at").substr(0, 19);
  std::int64_t named = 0;
  for (const auto& one : list(summary, "unsaved")) {
    if (named == named_max) break;
    text += (named++ == 0 ? "; without a backup: " : ", ") + one.text("project") + "/" +
            one.text("name");
  }
  if (saved + named < all) text += " and " + std::to_string(all - saved - named) + " more";
  return one_line(text) + "\n";
}

/// Says when the cluster was surveyed, and which members the totals lack.
std::string coverage_line(const json_object& seen) {
  if (!seen.has("observed_at")) return "";
  std::string silent;
  for (const auto& name : seen.list("unanswered").value_or(std::vector<std::string>{}))
    silent += (silent.empty() ? "; " : ", ") + name;
  if (!silent.empty()) silent += " did not answer, so the totals are incomplete";
  return one_line("checked  " + seen.text("observed_at").substr(0, 19) + " by " +
                  seen.text("seen_by") + silent) +
         "\n";
}

std::string out_of_service(const json_object& seen) {
  std::string text;
  for (const auto& m : list(seen, "members"))
    if (m.text("status") == "Evacuated")
      text += "  " +
              one_line(m.text("name") + ": " + m.text("message") +
                       (m.flag("witness") ? ". To return it to service"
                                          : ". To bring back its instances") +
                       ": incus cluster restore " + m.text("name")) +
              "\n";
  return text;
}

std::string bgp_table(const json_object& seen) {
  std::vector<row> rows{{"MEMBER", "PEER", "ADDRESS", "AS", "STATE", "LAST ERROR"}};
  for (const auto& one : list(seen, "bgp"))
    rows.push_back({one_line(one.text("member")), one.text("peer"), one.text("address"),
                    std::to_string(one.number("asn")), one_line(one.text("state")),
                    one_line(one.text("reason"))});
  return rows.size() == 1 ? "" : table_of(rows);
}

std::string failover_line(const json_object& seen) {
  const auto totals = seen.object("protection");
  const auto all = totals.number("protected");
  const auto unprotected = totals.number("unprotected_running");
  // A single server has no failover that an instance could lack.
  if (all == 0 && (unprotected == 0 || list(seen, "members").size() < 2)) return "";
  std::string text;
  if (all != 0)
    text = "failover " + std::to_string(totals.number("possible")) + " of " + std::to_string(all) +
           " protected instances can fail over: muster replica list\n";
  if (unprotected != 0)
    text += (all == 0 ? "failover " : "         ") + counted(unprotected, "running instance") +
            (unprotected == 1 ? " is" : " are") + " not protected: muster protect\n";
  return text;
}

/// Returns the line with the build and the level. During an upgrade, it lists the other members.
std::string version_line(const json_object& seen) {
  if (!seen.has("level")) return "";
  std::string others;
  for (const auto& m : list(seen, "members"))
    if (m.flag("reachable") && m.has("load") && m.text("version") != seen.text("version"))
      others += (others.empty() ? "; another build runs on " : ", ") + m.text("name");
  return "version  " +
         one_line(seen.text("version") + ", level " + std::to_string(seen.number("level")) +
                  (seen.flag("format_held") ? " (held by cluster.hold_format)" : "") + others) +
         "\n";
}

}  // namespace

std::string one_line(std::string text) {
  std::replace_if(text.begin(), text.end(), [](unsigned char c) { return c < ' '; }, ' ');
  return text;
}

std::string table_of(const std::vector<std::vector<std::string>>& rows) {
  std::vector<std::size_t> widths(rows[0].size());
  for (const auto& r : rows)
    for (std::size_t i = 0; i < r.size(); ++i) widths[i] = std::max(widths[i], r[i].size());
  std::string text;
  for (const auto& r : rows) {
    std::string line;
    for (std::size_t i = 0; i < r.size(); ++i)
      line += "  " + r[i] + std::string(widths[i] - r[i].size(), ' ');
    text += line.substr(0, line.find_last_not_of(' ') + 1) + "\n";
  }
  return text;
}

std::string replicas_of(const json_object& seen) {
  constexpr std::int64_t second_ms = 1000;
  std::vector<row> rows{{"INSTANCE", "ON", "REPLICA ON", "AGE", "LAST SYNC", "WHY"}};
  for (const auto& r : list(seen, "replicas")) {
    const auto age = r.has("age_ms") ? std::to_string(r.number("age_ms") / second_ms) + "s" : "-";
    const auto last = r.number("took_ms") == 0
                          ? "-"
                          : std::to_string(r.number("bytes") >> 10) + "KiB in " +
                                std::to_string(r.number("took_ms")) + "ms";
    rows.push_back({one_line(r.text("project") + "/" + r.text("name")), one_line(r.text("member")),
                    r.text("on").empty() ? "-" : one_line(r.text("on")), age, last,
                    one_line(r.text("why"))});
  }
  const auto verdicts = list(seen, "failover");
  return (rows.size() == 1 ? "No instance has cluster.replicas set\n" : table_of(rows)) +
         (verdicts.empty() ? "" : "\n" + verdict_table(verdicts)) +
         part("DRILLS", drill_table(seen));
}

std::string screen_of(const json_object& seen) {
  const auto state = seen.text("state");
  auto text = "state    " + state + "\n";
  for (const auto& why : seen.list("reasons").value_or(std::vector<std::string>{}))
    text += "         " + one_line(why) + "\n";
  for (const auto& step : next_steps(seen)) text += "next     " + one_line(step) + "\n";
  for (const auto& what : seen.list("mended").value_or(std::vector<std::string>{}))
    text += "repaired " + one_line(what) + ". No action is needed unless this recurs\n";
  if (!seen.has("quorum")) return text;
  const auto leader = one_line(seen.text("leader"));
  text += "quorum   " + quorum_sentence(seen.object("quorum"), state) + "\n";
  text += "leader   " + (leader.empty() ? "none" : leader) + ", term " +
          std::to_string(seen.number("term")) + ", entry " + std::to_string(seen.number("commit")) +
          "\n" + version_line(seen) + coverage_line(seen) + replicas_line(seen) +
          failover_line(seen) + drills_line(seen);
  if (seen.has("maintenance"))
    text += "maintain " + plan_sentence(seen.object("maintenance")) + "\n";
  for (const auto& one : list(seen, "uplinks"))
    text += "uplink   " +
            one_line(one.text("name") + (one.text("gateway").empty()
                                             ? ": no gateway"
                                             : ": the gateway is " + one.text("gateway"))) +
            "\n";
  text += backups_line(seen);
  for (const auto& v : list(seen, "vaults")) text += "vault    " + vault_sentence(v) + "\n";
  text += "\n";
  std::vector<row> rows{
      {"NAME", "ROLE", "STATUS", "LAG", "BEAT", "DISK", "RUNNING", "WARNINGS", "ADDRESS"}};
  std::string roles;
  for (const auto& m : list(seen, "members")) {
    rows.push_back(row_of(m));
    if (const auto why = m.text("role_reason"); !why.empty() && state != "no quorum")
      roles += "  " +
               one_line(m.text("name") + ": " + m.text("role") + " since " +
                        m.text("role_since").substr(0, 19) + ", " + why) +
               "\n";
  }
  return text + table_of(rows) + part("OUT OF SERVICE", out_of_service(seen)) +
         part("BGP SESSIONS", bgp_table(seen)) + part("ROLES", roles) +
         part("IN PROGRESS", work_of(seen)) + part("OTHER WARNINGS", other_problems(seen));
}

}  // namespace muster::tools
