#include "actors/replicas/stream_list.hpp"

#include "actors/instances/instances_actor.hpp"
#include "actors/replicas/idle_instances.hpp"
#include "actors/replicas/outgoing_syncs.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::replicas {

namespace {

/// Returns whether the instance has failed over to its owner, and its first start has not ended.
bool is_starting_after_failover(const state_view& s, const instance& i) {
  return i.seeded.empty() && std::ranges::count(i.lost, i.generation - 1) != 0 &&
         i.wanted == power::running && i.status != instance_status::running &&
         !state::is_raised(s, warning_type::start_failed, i.owner, key_of(i));
}

}  // namespace

const std::vector<sync_stream>& stream_list::current() {
  using namespace std::chrono_literals;
  static const std::vector<sync_stream> none;
  const auto changes = changes_->load();
  const auto me = ctx_.server().acting();
  if (!me) return none;
  const auto changed = ctx_.replicas().take_changed();
  // The intervals also depend on the file systems, which may be mounted later.
  const bool rereads =
      clock::now() - read_at_ >= (changes != changes_seen_ || is_failing_over_ ? 400ms : 60'000ms);
  if (rereads) {
    changes_seen_ = changes;
    read_records(*me);
  }
  if (auto online = ctx_.online(); rereads || online != online_) {
    online_ = std::move(online);
    for (const auto& [id, one] : instances_) update_streams(one);
  }
  for (const auto id : changed)
    if (instances_.contains(id)) update_streams(instances_.at(id));
  return streams_;
}

void stream_list::read_records(const acting_member& me) {
  constexpr std::chrono::seconds postponed_max{20};
  const auto before = std::exchange(instances_, {});
  is_failing_over_ = false;
  std::size_t count = 0;
  for (const auto& i : me.view->referring<instance>(by_id(table::member, me.self))) {
    if (i.holders.empty() || i.owner != me.self) continue;
    replicated_instance one{key_of(i),
                            i.holders,
                            i.seeded,
                            effective_interval(ctx_, *me.view, i),
                            count,
                            std::to_string(i.generation) + " " + i.tree + " " +
                                i.image_fingerprint +
                                (i.status == instance_status::creating ? " creating" : "")};
    for (const auto& v : volumes_of(*me.view, i)) {
      one.files += " " + v.row.uuid + (v.is_shared ? " shared" : "");
      one.volumes.push_back(v.row.uuid);
    }
    if (before.contains(i.head.id)) one.listed_since = before.at(i.head.id).listed_since;
    if (clock::now() - one.listed_since < postponed_max && is_starting_after_failover(*me.view, i))
      is_failing_over_ = true;
    count += i.holders.size();
    instances_.emplace(i.head.id, std::move(one));
  }
  streams_.resize(count);
  read_at_ = clock::now();
}

void stream_list::update_streams(const replicated_instance& of) {
  constexpr unsigned lasting_failure = 100;
  const bool is_blocked = !ctx_.replicas().sync_obstacle(of.key.id).empty();
  auto progress = ctx_.replicas().find(of.key.id);
  auto index = of.first_stream;
  for (const auto id : of.holders) {
    const auto& there = progress[id];
    const bool is_seeded = std::ranges::count(of.seeded, id) != 0;
    const bool is_usable = is_seeded && there.as_of && there.has_image &&
                           std::ranges::all_of(of.volumes, [&](const auto& uuid) {
                             return there.volumes.contains(uuid);
                           });
    const bool is_online = online_.contains(id);
    // Retry a blocked sync soon: the check is cheap, and pools mount shortly after a boot.
    const auto failures = !is_online ? lasting_failure : is_blocked ? 1 : there.failures;
    const bool is_idle = there.idle && is_usable && failures == 0;
    streams_.at(index++) = {of.key,
                            id,
                            of.files + (is_online ? "" : " offline"),
                            sync_delay(of.interval, is_usable, failures),
                            !is_seeded,
                            is_idle ? there.idle->pool : "",
                            is_failing_over_ && !is_seeded};
  }
}

}  // namespace muster::replicas
