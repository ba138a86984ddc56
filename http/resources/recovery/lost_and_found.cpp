#include "actors/instances/recovery/copy_names.hpp"
#include "actors/instances/recovery/lost.hpp"
#include "actors/node/node.hpp"
#include "actors/pools/pool_places.hpp"
#include "actors/workflows/recovery/offered_replicas.hpp"
#include "actors/workflows/recovery/recover_files.hpp"
#include "actors/workflows/recovery/rollback_resolver.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/data_layout.hpp"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>

/// `incus admin recover`: instances and volumes of this member whose records are gone, as after a
/// restore from a backup. What is found is as its records were last.
namespace muster::http {

namespace {

using instances::lost_one;
using strings = std::vector<std::string>;

struct found_on_pools {
  std::vector<lost_one> usable;
  std::vector<instances::stored_replica> replicas;
  strings skipped;  ///< each directory that cannot be recovered, with the reason
};

/// On the pools that the request names. @errors errc::bad_request
result<found_on_pools> find_asked(api& a, const request& r, const state_view& s) {
  const auto body = json_object::parse(r.body);
  if (!body) return body.error();
  std::set<std::string> names;
  for (const auto& pool : body->objects("pools").value_or(std::vector<json_object>{})) {
    const auto name = pool.text("name");
    if (!s.by_name<storage_pool>({}, name))
      return fail(
          errc::bad_request,
          "Storage pool \"" + name +
              "\" is not known. Create it first, with its existing source: `incus storage create`");
    if (auto there = a.drivers().store->check_pool(name); !there) return there.error();
    if (!keeper::space_of_pool(a.server().data_dir(), name))
      return fail(errc::unavailable,
                  "Storage pool \"" + name + "\" is not set up on this member yet");
    names.insert(name);
  }
  auto all = instances::find_lost(s, a.server().data_dir());
  std::erase_if(all, [&](const lost_one& one) { return !names.contains(one.pool); });
  std::stable_partition(all.begin(), all.end(), [](const lost_one& one) {
    return table_of(one.was.row) == table::volume;  // instances have them
  });
  strings skipped;
  auto unusable = instances::find_unusable(s, a.server().data_dir());
  auto replicas = workflows::find_offered_replicas(s, a.server().self(), a.server().data_dir());
  for (const auto& one : replicas)
    if (!one.records) unusable.push_back({one.pool, one.store, one.records.error().detail});
  std::erase_if(replicas,
                [&](const auto& one) { return !one.records || !names.contains(one.pool); });
  for (const auto& d : unusable)
    if (names.contains(d.pool)) {
      skipped.push_back("directory " + d.path + " cannot be recovered (" + d.reason +
                        "): copy its files by hand, or move it out of the pool");
      log_line(log_part::instances, log_level::warning, "Recovery: " + skipped.back());
    }
  return found_on_pools{std::move(all), std::move(replicas), std::move(skipped)};
}

response validate(api& a, const request& r, const state_view& s) {
  const auto found = find_asked(a, r, s);
  if (!found) return error(found.error());
  std::set<std::string> missing;
  // The client would say that there is nothing to do. Otherwise the import names them.
  if (found->usable.empty() && found->replicas.empty())
    missing.insert(found->skipped.begin(), found->skipped.end());
  json_writer w;
  w.begin_object().key("UnknownVolumes").begin_array();
  for (const auto& one : found->usable) {
    const bool is_instance = table_of(one.was.row) == table::instance;
    w.begin_object().field("name", std::string(name_of(one.was.row)));
    w.field("type", is_instance ? "container" : "custom");
    w.field("snapshotCount", static_cast<std::uint64_t>(one.was.kept.size()));
    w.field("project", one.was.in.name).field("pool", one.pool).end_object();
    for (auto& what : workflows::missing_for(s, one)) missing.insert(std::move(what));
  }
  for (const auto& one : found->replicas) {
    const auto& [in, row, kept] = *one.records;
    const auto snapshots =
        std::ranges::count(kept, head_of(row).id, [](const object& o) { return parent_of(o).id; });
    w.begin_object().field("name", std::string(name_of(row)));
    w.field("type", one.instance_id ? "container" : "custom");
    w.field("snapshotCount", static_cast<std::uint64_t>(snapshots));
    w.field("project", in.name).field("pool", one.pool).field("replica", true).end_object();
    for (auto& what : workflows::missing_for(s, {one.pool, one.store, {}, {in, row}}))
      missing.insert(std::move(what));
  }
  w.end_array().field("DependencyErrors", strings(missing.begin(), missing.end()));
  if (!found->skipped.empty()) w.field("SkippedDirectories", found->skipped);
  return sync(w.end_object().take());
}

/// Recovers the volumes and then the instances, and returns the failures, each after a semicolon.
std::string recover_files(api& a, const request& r, const state_view& s,
                          const std::vector<lost_one>& all) {
  for (const auto& one : all)
    if (const auto stored =
            instances::is_instance_copy(one) ? instances::store_copy_suffix(one) : ok();
        !stored)
      return "; " + std::string(name_of(one.was.row)) + ": " + stored.error().detail;
  std::map<std::string, const lost_one*> volumes_left;  // by title; null once a copy is recovered
  const auto recover = [&](const lost_one& one) -> status {
    // If a copy's volume was not recovered, its disk would attach another volume of that name.
    for (const auto& [title, v] : volumes_left)
      if (v != nullptr && instances::is_instance_copy(one) && instances::names_volume(s, one, *v))
        return fail(errc::refused, "its " + title + " must be recovered first");
    return workflows::recover_lost(a.work(), a.for_whom(r), s, one);
  };
  std::string failed;
  for (const auto& one : all) {
    const auto done = recover(one);
    if (!done) failed += "; " + std::string(name_of(one.was.row)) + ": " + done.error().detail;
    if (table_of(one.was.row) != table::volume) continue;
    const auto title = instances::inventory_title(one.was.in, one.was.row) + " in pool " + one.pool;
    auto& left = volumes_left.try_emplace(title, &one).first->second;
    if (done) left = nullptr;
  }
  return failed;
}

/// One that cannot be taken up is in nobody's way.
response import_found(api& a, const request& r) {
  const auto alone = workflows::begin_recovery();
  if (!alone) return error(alone.error());
  const auto now = a.server().read(node::freshness::strict);
  if (!now) return error(now.error());
  const auto& s = *now->state;
  const auto found = find_asked(a, r, s);
  if (!found) return error(found.error());
  auto failed = recover_files(a, r, s, found->usable);
  for (const auto& one : found->replicas)
    if (const auto done = workflows::adopt_offered_replica(a.work(), a.for_whom(r), one); !done)
      failed +=
          "; the replica of " + std::string(name_of(one.records->row)) + ": " + done.error().detail;
  for (const auto& directory : found->skipped) failed += "; " + directory;
  return failed.empty() ? empty_sync() : error(400, "Not everything was recovered" + failed);
}

}  // namespace

void add_recovery_routes(router& routes, api& a) {
  add_accept_files_route(routes, a);
  routes.add("POST", "/internal/recover/validate", [&a](const request& r, const captures&) {
    if (const auto done = workflows::report_abandoned_branches(a.work()); !done)
      return error(done.error());
    const auto now = a.server().read(node::freshness::strict);
    return now ? validate(a, r, *now->state) : error(now.error());
  });
  routes.add("POST", "/internal/recover/import",
             [&a](const request& r, const captures&) { return import_found(a, r); });
}

}  // namespace muster::http
