#include "actors/notifications/notifier.hpp"

#include "actors/reconcile/member_tasks.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/threads/tasks.hpp"

namespace muster::notifications {

void live_feed::offer_line(const char* type, log_level level,
                           const std::function<std::string()>& render) const {
  const auto all = deliveries_.load();
  for (const auto& [name, one] : *all)
    if (one->target().wants(type) && level >= one->target().least_level)
      one->offer({type, render()});
}

void live_feed::offer_lifecycle(const event& e, const std::function<std::string()>& render) const {
  const auto all = deliveries_.load();
  for (const auto& [name, one] : *all)
    if (one->target().wants(e)) one->offer({"lifecycle", render()});
}

void notifier::replace_deliveries(const live_feed::delivery_map& next) {
  const auto before = feed_.deliveries_.exchange(std::make_shared<live_feed::delivery_map>(next));
  for (const auto& [name, one] : *before)
    if (!next.contains(name) || next.at(name) != one) one->stop();
}

void notifier::update_deliveries(const state_view& s, const string_map& config, bool leads) {
  const auto running = feed_.deliveries_.load();
  live_feed::delivery_map next;
  for (const auto& cursor : s.all<delivery_cursor>()) {
    const auto target = parse_target(config, cursor.name);
    if (!target && leads)
      reconcile::track_warning(server_, warning_type::target_failing, target.error(),
                               key_of(cursor));
    std::shared_ptr<delivery> one;
    for (const auto& [name, other] : *running)
      if (other->cursor_id() == cursor.head.id) one = other;
    // The delivery to a target that has become incomplete is stopped, and keeps its queues.
    if (one && (!target || one->target() != *target)) one->stop();
    if (target && (!one || one->is_stopped()))
      one = std::make_shared<delivery>(server_, *target, cursor.head.id, render_, one.get());
    if (one) next[cursor.name] = one;
  }
  replace_deliveries(next);
}

void notifier::update_heartbeat(const string_map& config, bool leads) {
  const auto wanted = leads ? heartbeat_settings::from(config) : heartbeat_settings{};
  if (std::exchange(heartbeat_, wanted) != wanted) {
    heartbeat_sender_ = {};
    if (!wanted.address.empty())
      heartbeat_sender_ = storage::start_task(
          "heartbeat",
          [this, wanted](const std::stop_token& stop) { send_heartbeats(stop, server_, wanted); });
  }
  if (leads && wanted.address.empty())
    reconcile::track_warning(server_, warning_type::heartbeat_failing, ok());
}

std::chrono::milliseconds notifier::reconcile(bool has_quorum) {
  constexpr std::chrono::seconds interval(1);
  const auto me = server_.acting();
  if (!me) {
    replace_deliveries({});
    update_heartbeat({}, false);
    return interval;
  }
  const auto config = reconcile::cluster_config(*me->view);
  const bool leads = has_quorum && reconcile::leads(server_);
  update_deliveries(*me->view, config, leads);
  update_heartbeat(config, leads);
  auto alerted = *feed_.deliveries_.load();
  std::erase_if(alerted, [](const auto& one) { return !one.second->target().wants("warning"); });
  const bool are_alerts_sent =
      std::ranges::all_of(alerted, [](const auto& one) { return one.second->are_alerts_sent(); });
  if (const auto message = quorum_.check(has_quorum, are_alerts_sent))
    for (const auto& [name, one] : alerted) one->offer(entry_of(*message, server_.name()));
  if (!leads || alerted.empty()) {
    problems_ = {};
    return interval;
  }
  for (auto& one :
       problems_.due(*server_.local_view(), server_.online(), problem_tracker::clock::now()))
    if (const auto done = reconcile::commit(server_, std::move(one));
        !done && done.error().code != errc::changed)
      break;  // the next pass repeats the rest
  return interval;
}

}  // namespace muster::notifications
