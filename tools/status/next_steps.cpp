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
     "Mount the disk of the unavailable storage pool. The pool and its instances then start by "
     "themselves"},
    {"Network unavailable",
     "Remove the cause of the network's failure. The network is retried automatically"},
    {"Failed to autostart instance",
     "Remove the cause of the failed start, which is retried automatically. For details: incus "
     "info --show-log NAME"},
    {"Instance cannot fail over",
     "See which instances cannot fail over, and why: muster replica list"}};

}  // namespace

std::vector<std::string> next_steps(const json_object& overview) {
  std::string unreachable;
  for (const auto& m : overview.objects("members").value_or(std::vector<json_object>{}))
    if (!m.flag("reachable")) unreachable += (unreachable.empty() ? "" : ", ") + m.text("name");
  std::vector<std::string> steps;
  if (!unreachable.empty()) {
    steps.push_back("On " + unreachable +
                    ", check the power, the load and the network, then run: systemctl status "
                    "muster; muster doctor");
    steps.emplace_back(
        overview.text("state") == "no quorum"
            ? "If the members run at other addresses than listed below, stop musterd on each, and "
              "correct the list with: musterd cluster --data-dir /var/lib/muster edit"
            : "If a member is lost permanently: incus cluster remove --force NAME");
  }
  const auto warnings = overview.objects("warnings").value_or(std::vector<json_object>{});
  for (const auto& remedy : warning_remedies)
    if (std::ranges::any_of(warnings, [&](const json_object& w) {
          return w.text("type") == remedy.type && w.text("status") != "acknowledged";
        }))
      steps.emplace_back(remedy.step);
  return steps;
}

}  // namespace muster::tools
