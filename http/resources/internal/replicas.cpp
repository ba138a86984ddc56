#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/replicas/stored_replicas.hpp"
#include "http/resources/internal/arrivals.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/travel/incoming_parcels.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"

/// Internal routes for the replicas that this member holds: owners send syncs, and the leader
/// queries them.
namespace muster::http {

namespace {

/// Returns whether the current owner sent the request. A former owner may still send old data.
bool is_from_owner(api& a, const request& r, const instance& i) {
  const auto owner = a.server().local_view()->row<member>({}, {i.owner.value});
  return owner && owner->fingerprint == r.peer.fingerprint;
}

std::uint64_t number_in(const request& r, const char* parameter) {
  constexpr std::uint64_t most = 1ULL << 56;
  return units::number(r.parameter(parameter), most).value_or(0);
}

/// Returns the age of the data that the owner sends or confirms, as the greater of two estimates.
/// The parameter "ago" is the age when the request was sent, and omits the time in transit. The
/// parameter "captured" is the time of the data by this member's clock; an owner that runs an older
/// release does not send it.
std::uint64_t reported_age_ms(const request& r) {
  const auto captured_ms = number_in(r, "captured");
  const auto now_ms = wall_ms();
  return std::max(captured_ms == 0 ? 0 : now_ms - std::min(now_ms, captured_ms),
                  number_in(r, "ago"));
}

response show_replica(api& a, const request& r) {
  response out;
  const object_id id{units::number(r.found.at("id")).value_or(0)};
  out.body = workflows::describe_replica(a.work(), id, number_in(r, "still"),
                                         std::chrono::milliseconds(reported_age_ms(r)));
  return out;
}

response receive_sync(api& a, const request& r) {
  const auto i = arrival_in(a, r);
  if (!i) return error(i.error());
  if (!is_from_owner(a, r, *i)) return error(409, "The instance belongs to another member now");
  const workflows::announced_sync announced{number_in(r, "needs"), reported_age_ms(r)};
  const auto receive = [&](const body_reader& read) {
    return answer_of(
        workflows::receive_replica_sync(a.work(), *i, r.parameter("pool"), announced, read));
  };
  return a.parcels().take(r, receive, [&] { return has_moved_or_is_deleted(a, *i); });
}

response list_replica(api& a, const request& r, const instance& i) {
  if (!is_from_owner(a, r, i)) return error(409, "The instance belongs to another member now");
  auto list = workflows::list_replica(a.work(), i, r.parameter("pool"), r.parameter("seed"));
  if (!list) return error(list.error());
  response out;
  out.body = *std::move(list);
  return out;
}

response open_replica(api& a, const request& r) {
  const auto i = arrival_in(a, r);
  if (!i) return error(i.error());
  if (!r.parameter("list").empty()) return list_replica(a, r, *i);
  return answer_of(
      workflows::open_replica(a.work(), *i, units::number(r.parameter("round")).value_or(0)));
}

}  // namespace

void add_replica_routes(router& routes, api& a) {
  const auto add = [&](const char* method, response (*answer)(api&, const request&)) {
    routes.add(method, "/internal/replicas/{id}",
               [&a, answer](const request& r, const captures&) { return answer(a, r); });
  };
  add("GET", show_replica);
  add("PUT", receive_sync);
  add("POST", open_replica);
}

}  // namespace muster::http
