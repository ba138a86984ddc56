#include "actors/networks/job.hpp"

#include "actors/state/log_rules.hpp"
#include "schemas/problems/warning_types.hpp"

#include <algorithm>

namespace muster::networks {

bool warning_reporter::report(const member_access& access, const acting_member& me, bool may_write,
                              const std::function<bool(const warning&)>& is_own,
                              warning_set found) {
  std::erase_if(found, [](const auto& one) { return one.second.empty(); });
  for (auto& [key, message] : found) {
    message.resize(std::min(message.size(), log_rules::reason_bytes_max));
    if (const auto at = logged_.find(key); at == logged_.end() || at->second != message)
      access.log(key.first + ": " + message);
  }
  logged_ = found;
  std::vector<command_body> commands;
  me.view->each(table::warning, std::nullopt, [&](const object& row) {
    const auto& stored = std::get<warning>(row);
    if (stored.location != me.self || stored.status == warning_status::resolved || !is_own(stored))
      return true;
    const auto at = found.find({stored.type, stored.about});
    if (at == found.end())
      commands.emplace_back(settle_warning{stored.type, me.self, stored.about});
    else if (at->second == stored.message)
      found.erase(at);
    return true;
  });
  for (const auto& [key, message] : found) {
    const bool is_minor = key.first == warning_type::network_traffic_dropped ||
                          key.first == warning_type::network_value_invalid;
    commands.emplace_back(raise_warning{key.first, me.self, key.second, message,
                                        is_minor ? severity::moderate : severity::high});
  }
  // Stop at the first failed write: without a quorum, the remaining writes would wait in vain.
  return std::all_of(commands.begin(), commands.end(), [&](const command_body& command) {
    if (!may_write) return false;
    const auto written = access.write(command);
    return written || written.error().code == errc::not_found;  // the object was deleted meanwhile
  });
}

}  // namespace muster::networks
