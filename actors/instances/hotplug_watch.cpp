#include "actors/instances/hotplug_watch.hpp"

#include "actors/host/device_survey.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "schemas/expanded.hpp"
#include "schemas/passthrough.hpp"

#include <sys/stat.h>

namespace muster::instances {

std::set<object_id> hotplug_watch::poll_changes(const acting_member& me,
                                                const std::map<object_id, instance>& rows) {
  if (read_at_ != me.view->applied()) {
    read_at_ = me.view->applied();
    users_.clear();
    passthrough_users_.clear();
    for (const auto& [id, row] : rows) {
      if (row.owner != me.self || row.wanted == power::stopped) continue;
      const auto all = expand(*me.view, row);
      for (const auto& [name, device] : all.devices)
        if (is_passthrough(device))
          passthrough_users_.insert(id);
        else if (value_in(device, "type").starts_with("unix-") && value_in(device, "major").empty())
          users_[value_in(device, value_in(device, "source").empty() ? "path" : "source")]
              .push_back(id);
    }
  }
  std::set<object_id> changed;
  if (!passthrough_users_.empty()) {
    const auto report = me.view->get({table::device_report, {}, {me.self.value}});
    std::vector version{host::device_event_count(), report ? head_of(*report).modified.value : 0};
    for (const auto& [id, row] : rows)
      if (passthrough_users_.contains(id) || !row.claims.empty())
        version.push_back(row.head.modified.value);
    if (std::exchange(hardware_version_, version) != version) changed = passthrough_users_;
  }
  std::map<std::string, std::optional<dev_t>> now;
  for (const auto& [path, users] : users_) {
    auto is = device_at(path, S_IFCHR);
    if (!is) is = device_at(path, S_IFBLK);
    const auto before = seen_.find(path);
    if (before != seen_.end() && before->second != is) changed.insert(users.begin(), users.end());
    now[path] = is;
  }
  seen_ = std::move(now);
  return changed;
}

}  // namespace muster::instances
