#include "actors/vaults/backup_origins.hpp"

#include "actors/node/join_token.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"

#include <algorithm>
#include <set>

namespace muster::workflows {

namespace {

using found_backups = std::vector<found_backup>;
constexpr std::size_t short_id_bytes = 8;

std::string last_part_of(const std::string& shown) { return shown.substr(shown.rfind('/') + 1); }
std::string below_project(const std::string& shown) { return shown.substr(shown.find('/') + 1); }

/// Returns one entry for each instance and each volume in each of the backups.
found_backups objects_in(const std::vector<saved_backup>& all) {
  found_backups objects;
  for (const auto& b : all) {
    if (b.of == records_note) continue;
    objects.push_back({b, b.of, b.shown});
    for (const auto& v : b.volumes)
      objects.push_back({b, v.origin, v.shown, below_project(v.shown)});
  }
  return objects;
}

bool has_same_origin(const found_backup& a, const found_backup& b) {
  if (!a.origin.empty() && a.origin == b.origin) return true;
  if (a.shown != b.shown || a.backup.owner != b.backup.owner) return false;
  if (!a.origin.empty() && !b.origin.empty())
    return is_of_volume(a.origin) && creation_of_origin(a.origin) == creation_of_origin(b.origin);
  // Earlier releases recorded no origin for attached volumes. Such a backup matches any volume that
  // was created before the backup.
  const auto& unknown = a.origin.empty() ? a : b;
  return creation_of_origin((a.origin.empty() ? b : a).origin) <= unknown.backup.time_ms;
}

/// Returns the existing instance or volumes that have the name `shown`, as `found_backup` entries
/// without a backup id.
found_backups objects_with_name(const state_view& s, project_id home, const std::string& shown) {
  found_backups all;
  const auto add = [&](const std::string& origin, member_id owner) {
    saved_backup now;
    now.owner = s.row<member>({}, {owner.value}).value_or(member{}).name;
    all.push_back({now, origin, shown});
  };
  const auto name = below_project(shown);
  const auto slash = name.find('/');
  if (slash != std::string::npos) {
    for (const auto& v :
         state::volumes_named(s, home, name.substr(0, slash), name.substr(slash + 1)))
      add(volume_origin(v), v.owner);
  } else if (const auto i = s.by_name<instance>(home, name)) {
    add(i->uuid, i->owner);
  }
  return all;
}

std::string describe_candidates(const found_backups& all) {
  constexpr std::size_t shown_max = 10;
  std::string text;
  for (std::size_t n = 0; n < std::min(all.size(), shown_max); ++n)
    text += (n == 0 ? "--id " : ", --id ") + all[n].backup.id.substr(0, short_id_bytes) + " (" +
            all[n].shown + " on " + all[n].backup.owner + ", " +
            format_minute(all[n].backup.time_ms) + ")";
  return text + (all.size() > shown_max ? ", and more" : "");
}

/// Returns one backup for each instance or volume that has or had the name `shown`: its newest
/// backup up to `at_ms`. If the object no longer has that name, backups made under that name are
/// preferred.
found_backups candidates_for(const found_backups& objects, const found_backups& current_objects,
                             const std::string& shown, std::uint64_t at_ms) {
  auto origins = current_objects;
  const auto is_among = [](const found_backups& all, const found_backup& one) {
    return std::any_of(all.begin(), all.end(),
                       [&](auto& other) { return has_same_origin(one, other); });
  };
  for (const auto& one : objects)
    if (one.shown == shown && !is_among(origins, one)) origins.push_back(one);
  found_backups candidates;
  for (const auto& origin : origins) {
    const bool has_name_now = origin.backup.id.empty();
    const found_backup* best = nullptr;
    for (const auto& one : objects)
      if (one.backup.time_ms <= at_ms && has_same_origin(origin, one) &&
          (!best || (!has_name_now && best->shown != shown && one.shown == shown)))
        best = &one;
    if (best && !is_among(candidates, *best)) candidates.push_back(*best);
  }
  return candidates;
}

result<found_backup> resolve_id(const std::vector<saved_backup>& all, const backup_query& query) {
  if (query.id.size() < short_id_bytes)
    return fail(errc::bad_request,
                "The id of a backup has at least 8 digits: see muster vault list");
  auto matching = all;
  std::erase_if(matching, [&](const saved_backup& b) { return !b.id.starts_with(query.id); });
  if (matching.size() != 1)
    return fail(errc::not_found,
                std::string(matching.empty() ? "No backup" : "More than one backup") +
                    " has the id " + in_quotes(query.id) + ": see muster vault list");
  if (matching[0].of == records_note)
    return fail(
        errc::bad_request,
        "Backup " + query.id + " holds the cluster's records: restore them with --everything");
  if (matching[0].time_ms > query.at_ms)
    return fail(errc::bad_request,
                "Backup " + query.id + " is newer than --at: give only one of the two");
  const auto objects = objects_in(matching);
  const auto& saved_as = objects[0].shown;
  if (!query.project.empty() && !saved_as.starts_with(query.project + "/"))
    return fail(errc::bad_request, "Backup " + query.id + " is of " + saved_as +
                                       ": use --target-project to restore it into another project");
  for (const auto& one : objects)
    if (query.name.empty() || below_project(one.shown) == query.name) return one;
  return fail(errc::not_found, "Backup " + query.id + " of " + saved_as + " does not contain " +
                                   in_quotes(query.name) + ": give the id alone");
}

/// Chooses among the backups of different instances or volumes (origins) that have had the same
/// name.
/// @errors errc::bad_request if the choice is ambiguous
result<found_backup> choose_origin(found_backups candidates, const found_backups& current_objects,
                                   const std::string& shown, const std::string& member_name) {
  const auto is_there = [&](const found_backup& one) { return one.backup.owner == member_name; };
  const bool is_volume = below_project(shown).find('/') != std::string::npos;
  if (is_volume && std::any_of(candidates.begin(), candidates.end(), is_there))
    std::erase_if(candidates, [&](const found_backup& one) { return !is_there(one); });
  // Objects that currently have the name come first in `candidates`.
  auto chosen = candidates.front();
  const bool has_name_now = std::any_of(current_objects.begin(), current_objects.end(),
                                        [&](auto& one) { return has_same_origin(one, chosen); });
  const bool is_on_one_member = std::all_of(candidates.begin(), candidates.end(), [&](auto& one) {
    return one.backup.owner == chosen.backup.owner;
  });
  if (candidates.size() > 1 && (!has_name_now || (is_volume && !is_on_one_member)))
    return fail(errc::bad_request, "The name " + shown + " belongs to backups of different " +
                                       (is_volume ? "volumes" : "instances") +
                                       ". Choose one with " + describe_candidates(candidates));
  candidates.erase(candidates.begin());
  if (!candidates.empty())
    chosen.remark = "Other instances or volumes have had the name " + shown +
                    " before: " + describe_candidates(candidates);
  else if (!has_name_now && !current_objects.empty())
    chosen.remark = "This backup is not of the current object named " + shown +
                    ", but of another object that had the same name";
  chosen.shown = shown;
  return chosen;
}

}  // namespace

std::string format_minute(std::uint64_t ms) { return node::rfc3339(ms).substr(0, 16) + "Z"; }

result<std::vector<saved_backup>> of_one_cluster(std::vector<saved_backup> all,
                                                 const std::string& own, const std::string& asked) {
  std::set<std::string> clusters;
  for (const auto& b : all)
    if (b.of != records_note && b.cluster.starts_with(asked)) clusters.insert(b.cluster);
  if (asked.empty() && (clusters.empty() || clusters.contains(own))) clusters = {own};
  if (clusters.empty())
    return fail(errc::not_found, "The vault has no backups of a cluster " + in_quotes(asked) +
                                     ": see muster vault list");
  if (clusters.size() > 1) {
    std::string choices;
    for (const auto& uuid : clusters)
      choices += (choices.empty() ? "" : " or ") + ("--cluster " + uuid);
    return fail(errc::bad_request,
                "The vault has backups of several clusters: choose with " + choices);
  }
  std::erase_if(all, [&](const saved_backup& b) { return !clusters.contains(b.cluster); });
  return all;
}

result<found_backup> resolve_backup(const state_view& s, const std::vector<saved_backup>& all,
                                    const backup_query& query) {
  if (!query.id.empty()) return resolve_id(all, query);
  const auto own = of_one_cluster(all, s.only<cluster>().value_or(cluster{}).uuid, query.cluster);
  MUSTER_TRY(own);
  auto in = query.project.empty() ? std::string(default_project) : query.project;
  project_id home{s.find(table::project, {}, in).value_or(object_id{}).value};
  if (home && query.name.find('/') != std::string::npos) {
    home = home_of(s, home, "storage.volumes");
    in = project_name(s, home);
  }
  const auto shown = in + "/" + query.name;
  const auto objects = objects_in(*own);
  const auto current_objects = objects_with_name(s, home, shown);
  auto candidates = candidates_for(objects, current_objects, shown, query.at_ms);
  if (!candidates.empty())
    return choose_origin(std::move(candidates), current_objects, shown, query.member);
  if (!candidates_for(objects, current_objects, shown, UINT64_MAX).empty())
    return fail(errc::not_found, "The vault has no backup of " + shown + " from " +
                                     format_minute(query.at_ms) +
                                     " or earlier: see muster vault list");
  for (const auto& one : objects_in(all)) {
    if (query.name.size() >= short_id_bytes && one.backup.id.starts_with(query.name))
      return resolve_id(all, {query.project, {}, query.name, {}, {}, query.at_ms});
    if (one.shown == shown)
      return fail(errc::not_found,
                  "The vault has " + shown +
                      " only from another cluster. To restore that, add --cluster " +
                      one.backup.cluster);
  }
  return fail(errc::not_found, "the vault has no " + shown + ": see muster vault list");
}

std::vector<volume> volumes_of_origin(const state_view& s, const std::string& origin,
                                      const std::string& in, const std::string& name) {
  const auto home =
      home_of(s, {s.find(table::project, {}, in).value_or(object_id{}).value}, "storage.volumes");
  std::vector<volume> found;
  for (auto& v : s.all<volume>()) {
    if (v.head.created_ms != creation_of_origin(origin) || has_lost_files(s, v)) continue;
    const bool is_itself = volume_origin(v) == origin;
    if (is_itself && v.head.project == home) return {v};
    if (is_itself)
      found.insert(found.begin(), std::move(v));
    else if (v.head.project == home && (v.name == name || v.name.starts_with(name + "-restored")))
      found.push_back(std::move(v));
  }
  return found;
}

std::string current_name(const state_view& s, const std::string& origin, const std::string& shown) {
  if (!is_of_volume(origin)) {
    const auto all = s.referring<instance>(by_uuid(origin));
    return all.empty() ? "" : project_name(s, all[0].head.project) + "/" + all[0].name;
  }
  const auto all =
      volumes_of_origin(s, origin, shown.substr(0, shown.find('/')), last_part_of(shown));
  return all.empty() ? ""
                     : project_name(s, all[0].head.project) + "/" + state::pool_name(s, all[0]) +
                           "/" + all[0].name;
}

}  // namespace muster::workflows
