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

void send_changes(const state_view& s, guest_events::listener& to) {
  if (s.applied() <= to.seen_at) return;
  to.seen_at = s.applied();
  const auto row = s.row<instance>(to.instance_key.project, to.instance_key.id);
  auto now = row ? expand(s, *row) : expanded{};
  if (!row || units::flag(value_in(now.config, "security.guestapi")) == false)
    return to.socket->close();
  if (to.wants_config) send_config_changes(*to.socket, to.seen.config, now.config);
  if (to.wants_devices) send_device_changes(*to.socket, to.seen.devices, now.devices);
  to.seen = std::move(now);
}

bool has_disconnected(const guest_events::listener& one) { return !one.socket->is_open(); }

}  // namespace

void guest_events::add(const listener& added) {
  constexpr std::size_t per_instance_max = 16;
  constexpr unsigned policy_violation = 1008;
  added.socket->disconnect_if_slow();
  listeners_.update(added.instance_key.id, [&](std::vector<listener>& all) {
    std::erase_if(all, has_disconnected);
    if (all.size() < per_instance_max) return all.push_back(added);
    added.socket->close(policy_violation, "the instance already has 16 event listeners");
  });
}

std::chrono::milliseconds guest_events::reconcile(const state_view& s) {
  bool has_listeners = false;
  listeners_.erase_if([&](object_id, std::vector<listener>& all) {
    has_listeners = true;
    std::erase_if(all, has_disconnected);
    for (auto& one : all) send_changes(s, one);
    return all.empty();
  });
  return std::chrono::milliseconds(has_listeners ? 50 : 1000);
}

}  // namespace muster::http
