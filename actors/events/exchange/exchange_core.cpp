#include "actors/events/exchange/exchange_core.hpp"

#include <algorithm>

namespace muster::events {

namespace {

/// Raft's messages share the session, and should not wait behind a larger batch.
constexpr std::size_t batch_bytes = 64u << 10;
constexpr std::size_t receipt_after_bytes = exchange_core::window_bytes / 4;
/// Long after this, no backlog holds an event of a silent stream that could arrive twice.
constexpr std::chrono::hours stream_remembered_for{1};

}  // namespace

void exchange_core::publish(blob event, time_point now) {
  ++last_own_.sequence;
  keep({last_own_, now, std::move(event)});
}

void exchange_core::keep(backlog::entry added) {
  auto first_unsent = backlog_.end_index();
  for (const auto& [id, reader] : subscribers_)
    first_unsent = std::min(first_unsent, reader.next_index);
  backlog_.append(std::move(added), first_unsent);
}

void exchange_core::receive(member_id from, const codec::link_body& body, time_point now) {
  if (const auto* message = std::get_if<codec::event_subscription>(&body))
    return on_subscription(from, *message);
  if (const auto* batch = std::get_if<codec::event_batch>(&body))
    return on_batch(from, *batch, now);
  const auto& receipt = std::get<codec::event_receipt>(body);
  if (const auto at = subscribers_.find(from);
      at != subscribers_.end() && at->second.subscription == receipt.subscription)
    at->second.unconfirmed_bytes -=
        std::min<std::uint64_t>(at->second.unconfirmed_bytes, receipt.bytes);
}

void exchange_core::on_subscription(member_id from, const codec::event_subscription& message) {
  subscribers_.erase(from);
  if (message.id == 0) return;
  auto& reader = subscribers_[from] = {message.id, message.wants_all};
  for (const auto& last : message.positions)
    reader.has_up_to[{last.origin, last.run}] = last.sequence;
}

void exchange_core::on_batch(member_id from, const codec::event_batch& batch, time_point now) {
  const auto at = sources_.find(from);
  // The source may have got a subscription that was meant for the previous session.
  if (at == sources_.end()) output_.messages.emplace_back(from, codec::event_subscription{});
  if (at == sources_.end() || at->second.subscription != batch.subscription) return;
  auto& sender = at->second;
  if (!batch.origins.empty()) sender.origins = batch.origins;
  for (const auto& received : batch.events) {
    if (received.event.size_bytes() != 0)
      sender.unconfirmed_bytes += backlog::size_of(received.event);
    accept(received, now);
  }
  if (sender.unconfirmed_bytes >= receipt_after_bytes)
    output_.messages.emplace_back(
        from, codec::event_receipt{batch.subscription, std::exchange(sender.unconfirmed_bytes, 0)});
}

void exchange_core::accept(const codec::numbered_event& received, time_point now) {
  auto& known = streams_[{received.origin, received.run}];
  if (received.event.size_bytes() == 0) {  // see `send_positions`
    if (known.is_followed && received.sequence > known.last_sequence)
      output_.losses.push_back({received.origin, received.sequence - known.last_sequence});
    known = {std::max(known.last_sequence, received.sequence), now, true};
    return;
  }
  if (received.sequence <= known.last_sequence) return;
  const auto created = now - std::chrono::microseconds(received.age_us);
  const bool is_awaited = listens_since_ && created >= *listens_since_;
  if (known.is_followed && received.sequence != known.last_sequence + 1)
    output_.losses.push_back({received.origin, received.sequence - known.last_sequence - 1});
  known = {received.sequence, now, known.is_followed || is_awaited};
  // Without the copy, the event would keep its whole batch in memory.
  auto event = blob::copy_of(received.event.bytes());
  if (known.is_followed) output_.events.push_back(event);
  keep({{received.origin, received.run, received.sequence}, created, std::move(event)});
}

void exchange_core::listen(time_point since) {
  if (!listens_since_ || since < *listens_since_) listens_since_ = since;
  interest_until_ = std::max(interest_until_, since + interest_lasts);
}

void exchange_core::reset_session(member_id peer) {
  sources_.erase(peer);
  subscribers_.erase(peer);
}

void exchange_core::set_routes(event_routes routes, time_point now) {
  routes_ = std::move(routes);
  const auto has_no_session = [this](const auto& one) {
    return !routes_.sessions.contains(one.first);
  };
  std::erase_if(sources_, has_no_session);
  std::erase_if(subscribers_, has_no_session);
  std::erase_if(streams_, [&](const auto& one) {
    const auto origin = one.first.first;
    const auto is_later_run = [&](const auto& other) {
      return other.first.first == origin && other.second.last_received > one.second.last_received;
    };
    return now - one.second.last_received > stream_remembered_for &&
           (!routes_.sessions.contains(origin) || std::ranges::any_of(streams_, is_later_run));
  });
  backlog_.expire(now);
}

void exchange_core::update_listening(time_point now) {
  const bool listens =
      !routes_.is_on_demand || now < interest_until_ ||
      std::ranges::any_of(subscribers_, [](const auto& one) { return one.second.wants_all; });
  if (listens == listens_since_.has_value()) return;
  listens_since_ = listens ? std::optional(now) : std::nullopt;
  for (auto& [id, known] : streams_) known.is_followed = false;
}

std::map<member_id, bool> exchange_core::wanted_sources() const {
  std::map<member_id, bool> wanted;
  if (!listens_since_) return wanted;
  if (!routes_.relay) {
    for (const auto id : routes_.sessions) wanted[id] = false;
    return wanted;
  }
  // A member that the relay does not reach sends its events directly.
  if (const auto relay = sources_.find(routes_.relay);
      relay != sources_.end() && relay->second.is_relay && !relay->second.origins.empty())
    for (const auto id : routes_.sessions)
      if (!std::ranges::binary_search(relay->second.origins, id)) wanted[id] = false;
  wanted[routes_.relay] = true;
  return wanted;
}

void exchange_core::update_sources() {
  const auto wanted = wanted_sources();
  for (auto at = sources_.begin(); at != sources_.end();) {
    const bool stays = wanted.contains(at->first);
    if (!stays) output_.messages.emplace_back(at->first, codec::event_subscription{});
    at = stays ? std::next(at) : sources_.erase(at);
  }
  for (const auto& [id, is_relay] : wanted) {
    if (const auto at = sources_.find(id); at != sources_.end() && at->second.is_relay == is_relay)
      continue;
    sources_[id] = {++last_subscription_, is_relay};
    codec::event_subscription message{last_subscription_, is_relay};
    for (const auto& [of, known] : streams_)
      if (is_relay || of.first == id)
        message.positions.push_back({of.first, of.second, known.last_sequence});
    output_.messages.emplace_back(id, std::move(message));
  }
}

std::vector<member_id> exchange_core::direct_origins() const {
  std::vector<member_id> origins{last_own_.origin};
  for (const auto& [id, sender] : sources_) origins.push_back(id);
  std::ranges::sort(origins);
  return origins;
}

void exchange_core::send_due_events(member_id to, subscriber& reader, time_point now) {
  reader.next_index = std::max(reader.next_index, backlog_.first_index());
  const auto has_more = [&] {
    return reader.next_index < backlog_.end_index() && reader.unconfirmed_bytes < window_bytes;
  };
  const auto lacks = [&](const codec::event_position& position) {
    if (reader.wants_all ? position.origin == to : position.origin != last_own_.origin)
      return false;
    const auto known = reader.has_up_to.find({position.origin, position.run});
    return known == reader.has_up_to.end() || known->second < position.sequence;
  };
  while (has_more()) {
    codec::event_batch batch{reader.subscription};
    for (std::size_t bytes = 0; has_more() && bytes < batch_bytes;) {
      const auto& [position, created, event] = backlog_.at(reader.next_index++);
      if (event.size_bytes() == 0 || !lacks(position)) continue;
      const auto age_us = std::max<std::int64_t>((now - created) / std::chrono::microseconds(1), 0);
      batch.events.push_back({position.origin, position.run, position.sequence,
                              static_cast<std::uint64_t>(age_us), event});
      bytes += backlog::size_of(event);
      reader.unconfirmed_bytes += backlog::size_of(event);
    }
    if (!batch.events.empty()) output_.messages.emplace_back(to, std::move(batch));
  }
}

/// Tells a subscriber that has caught up the last event of each origin, as an event without
/// content. The subscriber can then count the events that it misses later, even if it has never got
/// any.
void exchange_core::send_positions(member_id to, subscriber& reader) {
  const auto is_passed_on = [&](const auto& one) {
    return reader.wants_all && one.second.is_followed && one.first.first != to;
  };
  const auto count =
      1 + (reader.wants_all
               ? static_cast<std::size_t>(std::ranges::count_if(streams_, is_passed_on))
               : 0);
  if (reader.next_index != backlog_.end_index() ||
      std::exchange(reader.told_positions, count) == count)
    return;
  codec::event_batch batch{reader.subscription};
  batch.events.push_back({last_own_.origin, last_own_.run, last_own_.sequence, 0, {}});
  for (const auto& one : streams_)
    if (is_passed_on(one))
      batch.events.push_back({one.first.first, one.first.second, one.second.last_sequence, 0, {}});
  output_.messages.emplace_back(to, std::move(batch));
}

exchange_output exchange_core::take_output(time_point now) {
  update_listening(now);
  update_sources();
  const auto origins = direct_origins();
  for (auto& [id, reader] : subscribers_) {
    if (reader.wants_all && reader.told_origins != origins) {
      reader.told_origins = origins;
      output_.messages.emplace_back(id, codec::event_batch{reader.subscription, {}, origins});
    }
    send_due_events(id, reader, now);
    send_positions(id, reader);
  }
  return std::exchange(output_, {});
}

}  // namespace muster::events
