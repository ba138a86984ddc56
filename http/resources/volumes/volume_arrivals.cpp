#include "actors/workflows/volumes/volume_arrivals.hpp"

#include "actors/workflows/volumes/volume_backups.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/travel/incoming_parcels.hpp"
#include "http/resources/volumes/volume_json.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"

namespace muster::http {

namespace {

/// Returns the volume directories that the request names.
/// @errors errc::bad_request
result<volumes::places> requested_directories(api& a, const request& r) {
  const auto uuids = units::list(r.parameter("uuids"));
  const auto is_uuid = [](const std::string& one) {
    return one.size() == 36 && one.find_first_not_of("0123456789abcdef-") == std::string::npos;
  };
  if (uuids.empty() || !std::all_of(uuids.begin(), uuids.end(), is_uuid))
    return fail(errc::bad_request, "the request lacks the UUIDs of the volumes");
  const auto& pool = r.found.at("pool");
  if (auto there = a.driver().check_pool(pool); !there) return there.error();
  return workflows::places_of(a.work(), pool, uuids);
}

response receive_volumes(api& a, const request& r) {
  const auto to = requested_directories(a, r);
  if (!to) return error(to.error());
  const auto receive = [&](const body_reader& read) {
    auto taken = volumes::take(*to, workflows::cluster_of(*a.server().local_view()), read);
    if (taken) return empty_sync();
    workflows::remove(*to);
    return error(taken.error());
  };
  return a.parcels().take(r, receive, [&] {
    return !a.server().local_view()->by_name<storage_pool>({}, r.found.at("pool"));
  });
}

/// Stores a backup of a volume that has moved to this member. If the backup's name is taken, a
/// number is appended.
response receive_backup(api& a, const request& r) {
  const auto number = [](const std::string& text) {
    return units::number(text, std::uint64_t{1} << 62).value_or(0);
  };
  const auto read = a.server().read(node::freshness::strict);
  if (!read) return error(read.error());
  const auto v =
      read->state->row<volume>({number(r.parameter("home"))}, {number(r.found.at("id"))});
  if (!v || v->owner != a.server().self())
    return error(404, "The storage volume is not on this member");
  const auto name = r.parameter("name");
  if (auto good = text_rules::check_path_name("backup", name); !good) return error(good.error());
  const auto directory = workflows::backups_of(a.work(), *read->state, *v);
  workflows::volume_backup as{name, 0, number(r.parameter("expires")),
                              !r.parameter("volume_only").empty()};
  for (int n = 2; workflows::inspect_backup(directory, as.name); ++n)
    as.name = name + "-" + std::to_string(n);
  const auto receive = [&](const body_reader& body) {
    const auto stored = workflows::receive_volume_backup(a.work(), directory, as, body);
    return stored ? empty_sync() : error(stored.error());
  };
  return a.parcels().take(r, receive, [&] {
    const auto now = a.server().local_view()->row<volume>(v->head.project, v->head.id);
    return !now || now->owner != v->owner;
  });
}

/// Reports whether the volumes' files have arrived and still exist.
response confirm_volumes(api& a, const request& r) {
  const auto all = requested_directories(a, r);
  if (!all) return error(all.error());
  const auto kept = r.method == "POST" ? volumes::keep_waiting(*all) : volumes::check_there(*all);
  return kept ? empty_sync() : error(409, kept.error().detail);
}

/// Deletes the volume directories that the request names, except those that a record refers to.
response drop_volumes(api& a, const request& r) {
  auto gone = requested_directories(a, r);
  if (!gone) return error(gone.error());
  const auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto keep = [&](const std::string& uuid) {
    std::erase_if(*gone, [&](const volumes::place& one) { return one.uuid == uuid; });
  };
  for (const auto& v : state->state->all<volume>()) keep(v.uuid);
  for (const auto& one : state->state->all<volume_snapshot>()) keep(one.uuid);
  r.parameter("unrecorded").empty() ? workflows::discard(*gone) : workflows::remove(*gone);
  return empty_sync();
}

}  // namespace

void add_volume_arrival_routes(router& routes, api& a) {
  routes.add("PUT", "/internal/arrivals/volumes/{pool}",
             [&a](const request& r, const captures&) { return receive_volumes(a, r); });
  routes.add("PUT", "/internal/arrivals/volume-backups/{id}",
             [&a](const request& r, const captures&) { return receive_backup(a, r); });
  for (const char* method : {"GET", "POST"})
    routes.add(method, "/internal/arrivals/volumes/{pool}",
               [&a](const request& r, const captures&) { return confirm_volumes(a, r); });
  routes.add("DELETE", "/internal/arrivals/volumes/{pool}",
             [&a](const request& r, const captures&) { return drop_volumes(a, r); });
}

}  // namespace muster::http
