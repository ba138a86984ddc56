#include "tools/status/next_steps.hpp"

#include <algorithm>

namespace muster::tools {

namespace {

struct warning_remedy {
  std::string_view type;
  const char* step;
};

constexpr warning_remedy warning_remedies[]{
    {"Storage pool unavailable",
     "Mount the disk of the unavailable storage pool, or correct its keys with `incus storage set "
     "POOL KEY=VALUE --target MEMBER`. The pool and its instances then start by themselves"},
    {"Network unavailable",
     "Remove the cause of the network's failure. The network is retried automatically"},
    {"Member-specific values were not used",
     "Set the intended keys with `incus storage set` or `incus network set` and --target MEMBER; "
     "to "
     "change the source of a pool, remove the member and let it join again. Then delete the "
     "warning with `incus warning delete`"},
    {"Failed to autostart instance",
     "Remove the cause of the failed start, which is retried automatically. For details: incus "
     "info --show-log NAME"},
    {"Storage pool does not hold sizes",
     "Unset the size limits in that storage pool, or move the instances and volumes to a pool with "
     "quotas, such as btrfs"},
    {"Instance cannot fail over",
     "See which instances cannot fail over, and why: muster replica list"}};

bool has_moved(const json_object& member) {
  const auto actual = member.text("listen_address");
  return !actual.empty() && actual != member.text("address");
}

std::vector<std::string> steps_for_members(const json_object& overview) {
  const bool has_quorum = overview.text("state") != "no quorum";
  std::string unreachable;
  for (const auto& m : overview.objects("members").value_or(std::vector<json_object>{})) {
    const bool is_asked = m.text("name") == overview.text("seen_by");
    // No step is needed for a wrong certificate: the problem's own message names the remedy.
    if (m.flag("wrong_certificate") && is_asked && !has_quorum) return {};
    if (is_asked && !has_quorum && has_moved(m))
      return {
          "The members' addresses have changed. Stop musterd on each member, and enter all new "
          "addresses there with: musterd cluster --data-dir " +
          m.text("data_dir") + " edit"};
    if (!m.flag("reachable") && !m.flag("wrong_certificate"))
      unreachable += (unreachable.empty() ? "" : ", ") + m.text("name");
  }
  if (unreachable.empty()) return {};
  return {"On " + unreachable +
              ", check the power, the load and the network, then run: systemctl status muster; "
              "muster doctor",
          has_quorum ? "If a member is lost permanently, remove it. This deletes its instances, "
                       "except those with replicas: incus cluster remove --force NAME"
                     : "If they run at other addresses than listed below, see: musterd cluster "
                       "edit --help. If they are lost permanently, stop musterd on this member and "
                       "run: muster recover"};
}

}  // namespace

std::vector<std::string> next_steps(const json_object& overview) {
  auto steps = steps_for_members(overview);
  if (overview.text("state") == "no quorum") return steps;  // the other steps need a quorum
  const auto warnings = overview.objects("warnings").value_or(std::vector<json_object>{});
  for (const auto& remedy : warning_remedies)
    if (std::ranges::any_of(warnings, [&](const json_object& w) {
          return w.text("type") == remedy.type && w.text("status") != "acknowledged";
        }))
      steps.emplace_back(remedy.step);
  for (const auto& w : warnings)
    if (w.text("type") == "Instance went on from a replica" && w.text("status") == "new") {
      steps.push_back(
          "An instance has failed over, and may have lost its last writes. When you "
          "have checked it, clear the warning: incus warning acknowledge " +
          w.text("uuid"));
      break;
    }
  return steps;
}

}  // namespace muster::tools
