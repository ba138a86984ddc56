#include "http/resources/guest/guest_events.hpp"

#include "http/routing/api.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/json/json_writer.hpp"

namespace muster::http {

namespace {

template <class Metadata>
void send_guest_event(websocket& to, const char* type, const Metadata& write) {
  json_writer w;
  w.begin_object().field("timestamp", render::time(wall_ms())).field("type", type);
  write(w.key("metadata").begin_object());
  to.send(ws_op::text, w.end_object().end_object().take() + "\n");
}

void send_config_changes(websocket& to, const string_map& before, string_map now) {
  for (const auto& item : before) now.try_emplace(item.first);
  for (const auto& item : now)
    if (item.first.starts_with("user.") && item.second != value_in(before, item.first))
      send_guest_event(to, "config", [&](json_writer& w) {
        w.field("key", item.first)
            .field("old_value", value_in(before, item.first))
            .field("value", item.second);
      });
}

void send_device_changes(websocket& to, const device_map& before, const device_map& now) {
  const auto send = [&](const char* action, const device_map::value_type& device) {
    send_guest_event(to, "device", [&](json_writer& w) {
      w.field("name", device.first).field("action", action).field("config", device.second);
    });
  };
  for (const auto& device : before)
    if (!now.contains(device.first)) send("removed", device);
  for (const auto& device : now) {
    const auto old = before.find(device.first);
    if (old == before.end() || *old != device)
      send(old == before.end() ? "added" : "updated", device);
  }
}

}  // namespace

void guest_events::add(listener added) {
  constexpr int per_instance_max = 16;
  constexpr unsigned policy_violation = 1008;
  added.socket->disconnect_if_slow();
  const std::lock_guard guard(lock_);
  std::erase_if(listeners_, [](const listener& one) { return !one.socket->is_open(); });
  if (std::ranges::count(listeners_, added.instance_key, &listener::instance_key) >=
      per_instance_max)
    return added.socket->close(policy_violation, "the instance already has 16 event listeners");
  listeners_.push_back(std::move(added));
}

std::chrono::milliseconds guest_events::reconcile(const state_view& s) {
  const std::lock_guard guard(lock_);
  std::erase_if(listeners_, [](const listener& one) { return !one.socket->is_open(); });
  for (auto& one : listeners_) {
    if (s.applied() <= one.seen_at) continue;
    one.seen_at = s.applied();
    const auto row = s.row<instance>(one.instance_key.project, one.instance_key.id);
    auto now = row ? expand(s, *row) : expanded{};
    if (!row || units::flag(value_in(now.config, "security.guestapi")) == false) {
      one.socket->close();
      continue;
    }
    if (one.wants_config) send_config_changes(*one.socket, one.seen.config, now.config);
    if (one.wants_devices) send_device_changes(*one.socket, one.seen.devices, now.devices);
    one.seen = std::move(now);
  }
  return std::chrono::milliseconds(listeners_.empty() ? 1000 : 50);
}

}  // namespace muster::http
