#include "http/routing/incoming_parcels.hpp"

#include "http/message/envelope.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"

namespace muster::http {

status incoming_parcel::read(const body_reader& first, const part_taker& take,
                             const std::function<bool()>& is_obsolete) {
  constexpr auto poll_interval = std::chrono::milliseconds(100);
  const auto* body = &first;
  for (;;) {
    status taken = ok();
    auto whole = (*body)([&](std::string_view part) {
      taken = take(part);
      const std::lock_guard guard(lock_);
      bytes_ += part.size();
      return taken;
    });
    std::unique_lock guard(lock_);
    is_broken_ = !whole && taken.ok();
    if (!is_broken_) return whole;
    rest_ = nullptr;
    changed_.notify_all();
    const auto deadline = clock::now() + limits::parcel_break_max;
    while (rest_ == nullptr && !is_given_up_ && clock::now() < deadline && !is_obsolete())
      changed_.wait_for(guard, poll_interval);
    is_broken_ = false;
    if (rest_ == nullptr) return whole;
    body = rest_;
  }
}

void incoming_parcel::end(const response& answer) {
  const std::lock_guard guard(lock_);
  answer_ = answer;

  changed_.notify_all();
}

void incoming_parcel::give_up() {
  std::unique_lock guard(lock_);
  is_given_up_ = true;
  changed_.notify_all();
  changed_.wait_for(guard, limits::forward_deadline, [this] { return answer_.has_value(); });
}

response incoming_parcel::go_on(std::uint64_t from, const body_reader& rest) {
  std::unique_lock guard(lock_);
  const auto may_go_on = [this] { return answer_ || (is_broken_ && rest_ == nullptr); };
  if (!changed_.wait_for(guard, limits::parcel_break_max, may_go_on))
    return error(too_early, "the transfer is still being received on another connection");
  if (answer_) return *answer_;
  if (from != bytes_)
    return error(too_early, "more data of the transfer has been received since that offset");
  rest_ = &rest;
  changed_.notify_all();
  changed_.wait(guard, [&] { return answer_ || rest_ != &rest; });
  return answer_ ? *answer_ : error(503, "the connection was closed during the transfer");
}

std::uint64_t incoming_parcel::bytes() const {
  const std::lock_guard guard(lock_);
  return bytes_;
}

/// Those that have ended stay a while: their sender may not have heard it. Who sends anew has given
/// up what it sent before.
std::shared_ptr<incoming_parcel> incoming_parcels::begin(const std::string& id,
                                                         const std::string& place) {
  std::vector<std::shared_ptr<incoming_parcel>> earlier;
  const auto fresh = std::make_shared<incoming_parcel>(place);
  {
    const std::lock_guard guard(begin_mutex_);
    running_.for_each([&](const auto&, const auto& one) {
      if (one->place == place) earlier.push_back(one);
    });
    running_.put(id, fresh);
  }
  for (const auto& one : earlier) one->give_up();
  return fresh;
}

std::shared_ptr<incoming_parcel> incoming_parcels::find(const std::string& id) const {
  const auto running = running_.get(id);
  return running ? running : ended_.get(id);
}

response incoming_parcels::take(const request& r,
                                const std::function<response(const body_reader&)>& unpack,
                                const std::function<bool()>& is_obsolete) {
  const auto id = r.parameter("parcel");
  if (const auto from = units::number(r.parameter("from"))) {
    const auto known = find(id);
    return known ? known->go_on(*from, r.read_body) : error(404, "Transfer not found");
  }
  const auto p = begin(id, r.target.substr(0, r.target.find("&parcel=")));
  auto answer =
      unpack([&](const part_taker& take) { return p->read(r.read_body, take, is_obsolete); });
  p->end(answer);
  ended_.put(id, p);
  running_.erase(id);
  return answer;
}

result<std::uint64_t> incoming_parcels::progress(const std::string& id) const {
  const auto known = find(id);
  return known ? result<std::uint64_t>(known->bytes())
               : fail(errc::not_found, "Transfer not found");
}

}  // namespace muster::http
