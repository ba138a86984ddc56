#include "actors/networks/bridge_follower.hpp"

#include "actors/networks/firewall.hpp"
#include "actors/networks/rules/bridge_rules.hpp"
#include "schemas/network_kinds.hpp"

namespace muster::networks {

std::map<row_key, std::string> bridge_follower::follow(const acting_member& me) {
  std::map<row_key, std::string> failed;
  std::map<row_key, std::string> now;
  for (const auto& n : me.view->all<network>()) {
    if (kind_of_network(n.type).nictype != "bridged" || n.across.is_pending) continue;
    const auto key = key_of(n);
    auto text = bridge_rules(*me.view, n, me.self);
    const auto before = loaded_.find(key);
    const auto none = without_rules(n.name);
    const bool is_as_wanted =
        (before != loaded_.end() && before->second == text) || (text == none && !has_rules(n.name));
    if (!is_as_wanted)
      if (auto done = load_rules(data_dir_, text); !done) {
        failed[key] = done.error().detail;
        continue;
      }
    now[key] = std::move(text);
  }
  loaded_ = std::move(now);
  return failed;
}

}  // namespace muster::networks
