#include "actors/workflows/rollouts/data_placement.hpp"

#include "actors/state/volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/move_state.hpp"
#include "schemas/projects.hpp"
#include "schemas/vault_plan.hpp"
#include "schemas/witnesses.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

/// Returns the ids of the volumes that the instance would write to on the member `on`, or nothing
/// if that member lacks a volume that the instance needs.
std::optional<std::vector<std::uint64_t>> written_volumes(const state_view& s, const instance& i,
                                                          member_id on) {
  std::vector<std::uint64_t> ids;
  const auto home = home_of(s, i.head.project, "storage.volumes");
  const auto devices = expand(s, i).devices;
  for (const auto& [name, device] : devices) {
    const auto pool = value_in(device, "pool");
    const auto source = value_in(device, "source");
    if (pool.empty() || source.empty()) continue;
    const auto found = state::find_volume(s, home, pool, on, source);
    if (!found && units::flag(value_in(device, "required")).value_or(true)) return std::nullopt;
    if (found && !written_source(device).empty()) ids.push_back(found->head.id.value);
  }
  return ids;
}

/// Moves or appends the items of `in_use` to the end of `all`. The order is otherwise kept, so that
/// a repeated call changes nothing.
template <class T>
void put_last(std::vector<T>& all, const std::vector<T>& in_use) {
  for (const auto& one : in_use)
    if (std::ranges::count(all, one) == 0) all.push_back(one);
  std::stable_partition(all.begin(), all.end(),
                        [&](const T& one) { return std::ranges::count(in_use, one) == 0; });
}

/// Returns the 1-based position of the last item of `all` that is in `wanted`, or 0 if there is
/// none.
template <class T>
std::size_t last_position(const std::vector<T>& all, const std::vector<T>& wanted) {
  auto position = all.size();
  while (position != 0 && std::ranges::count(wanted, all[position - 1]) == 0) --position;
  return position;
}

/// Returns the 1-based position of the last item of `all` that is not in `kept`, or 0 if there is
/// none.
template <class T>
std::size_t last_lost(const std::vector<T>& all, const std::vector<T>& kept) {
  auto lost = all;
  std::erase_if(lost, [&](const T& one) { return std::ranges::count(kept, one) != 0; });
  return last_position(all, lost);
}

std::set<std::string> written_sources(const application_revision& revision) {
  std::set<std::string> all{""};
  for (const auto& [name, device] : revision.devices) all.insert(written_source(device));
  return all;
}

/// Returns the newest volume that was restored from a backup of the deleted volume `lost`.
/// @param is_mounted whether to look among the volumes that the revision names, or among the others
std::optional<volume> restored_volume(const state_view& s, const application_revision& revision,
                                      std::uint64_t lost, bool is_mounted) {
  const auto home = home_of(s, revision.home, "storage.volumes");
  if (s.get({table::volume, home, {lost}})) return std::nullopt;
  const auto sources = written_sources(revision);
  const auto origin = value_in(revision.data_origins, std::to_string(lost));
  std::optional<volume> newest;
  for (auto& v : s.all<volume>(home))
    if (is_restored_from(v, {lost}, origin) && (!newest || newest->head.id < v.head.id) &&
        sources.contains(state::pool_name(s, v) + "/" + v.name) == is_mounted)
      newest = std::move(v);
  return newest;
}

/// Returns the revision with each deleted volume replaced by the volume that was restored for it.
application_revision with_restored_volumes(const state_view& s, application_revision revision) {
  for (auto& id : revision.data_volumes)
    if (const auto restored = restored_volume(s, revision, id, true)) id = restored->head.id.value;
  return revision;
}

/// A candidate member for a new replica, with the state of the application's data on that member.
struct data_site {
  member_id on;
  std::size_t rank = 0;  ///< higher for more recent data; 0 if the member has no data
  /// Describes another instance or application that writes to the data; empty if none does.
  std::string rival{};
};

class data_survey {
public:
  data_survey(const state_view& s, const profile& application, const application_revision& latest,
              const instance& next)
      : s_(s),
        application_(application),
        latest_(with_restored_volumes(s, latest)),
        next_(next),
        needs_(exclusive_resources_of(s, application, next)) {
    if (!needs_.holds_data()) return;
    auto kept = latest_;
    forget_lost_data(s, kept);
    const auto lost = needs_.volume.empty() ? last_lost(latest_.data_members, kept.data_members)
                                            : last_lost(latest_.data_volumes, kept.data_volumes);
    if (lost != 0) lost_rank_ = lost + 1;
    for (auto& p : s.all<profile>())
      if (p.head.id != application.head.id &&
          settings_of(p).value_or(application_settings{}).replicas != 0 &&
          uses_same_data(p.head.project, p.devices))
        competitors_.push_back(std::move(p));
  }

  [[nodiscard]] const exclusive_resources& needs() const { return needs_; }
  /// Returns how recent the newest lost copy of the data was, on the scale of `data_site::rank`; 0
  /// if no data was lost.
  [[nodiscard]] std::size_t lost_rank() const { return lost_rank_; }

  /// Evaluates the member `on` as the place for the new replica. Returns nothing if the member
  /// lacks a volume, or if another replica uses the member's exclusive resources.
  [[nodiscard]] std::optional<data_site> site_on(member_id on,
                                                 const std::vector<instance>& others) const {
    const auto volumes = written_volumes(s_, next_, on);
    if (!volumes || std::ranges::any_of(others, [&](const instance& other) {
          return other.owner == on && takes_resources(other);
        }))
      return std::nullopt;
    data_site site{on};
    if (!needs_.holds_data()) return site;
    const auto recency = recency_in(latest_, on, *volumes);
    if (recency != 0)
      site.rank = recency + 1;
    else if (std::ranges::any_of(*volumes, [&](auto id) { return replaces_deleted_volume(id); }))
      site.rank = 1;
    // Conflicts with other applications count only on a member where this application has no data
    // yet. Applications that already share data, as earlier releases allowed, keep doing so.
    const bool is_new_here = recency == 0;
    for (const auto& i : s_.referring<instance>(by_id(table::member, on)))
      consider_instance(i, is_new_here, site);
    for (const auto& p : competitors_)
      if (is_new_here && claims(p, on, *volumes)) site.rival = named("application", p);
    return site;
  }

private:
  /// Returns whether the volume was restored from the backup of a volume that no longer exists.
  [[nodiscard]] bool replaces_deleted_volume(std::uint64_t id) const {
    const auto home = home_of(s_, application_.head.project, "storage.volumes");
    const auto origin =
        value_in(s_.row<volume>(home, {id}).value_or(volume{}).config, restored_from_key);
    return !origin.empty() && std::ranges::none_of(s_.all<volume>(home), [&](const volume& v) {
      return volume_origin(v) == origin;
    });
  }

  [[nodiscard]] bool takes_resources(const instance& other) const {
    const auto uses = exclusive_resources_of(s_, application_, other);
    return (needs_.holds_data() && uses.holds_data()) ||
           (!needs_.port.empty() && !uses.port.empty() &&
            (move_state_of(other).is_meant_to_run() || other.last_used_ms == 0));
  }

  [[nodiscard]] bool uses_same_data(project_id of, const device_map& devices) const {
    const bool has_same_volumes = home_of(s_, of, "storage.volumes") ==
                                  home_of(s_, application_.head.project, "storage.volumes");
    return std::ranges::any_of(devices, [&](const auto& device) {
      const auto source = written_source(device.second);
      return needs_.sources.contains(source) && (has_same_volumes || source.starts_with('/'));
    });
  }

  [[nodiscard]] std::size_t recency_in(const application_revision& revision, member_id on,
                                       const std::vector<std::uint64_t>& volumes) const {
    const auto of_volume =
        needs_.volume.empty() ? 0 : last_position(revision.data_volumes, volumes);
    return of_volume != 0 || needs_.directory.empty() ? of_volume
                                                      : last_position(revision.data_members, {on});
  }

  /// Describes an instance or application for a message. The names of objects in other projects are
  /// not shown.
  template <class Row>
  [[nodiscard]] std::string named(const std::string& kind, const Row& row) const {
    return row.head.project == application_.head.project ? "the " + kind + " " + in_quotes(row.name)
                                                         : "an " + kind + " of another project";
  }

  /// Updates `site` for an instance that uses the same data but is not managed by this application.
  /// If the instance is a former replica, which was detached or restored from a backup, it shows
  /// that the member has the data. If the instance may run again, it is recorded in `site.rival` as
  /// a competing writer.
  void consider_instance(const instance& i, bool is_new_here, data_site& site) const {
    const auto keeper = application_managing(s_, i);
    if (keeper && keeper->head.id == application_.head.id) return;
    const auto of = value_in(i.config, replica_of_key);
    const bool is_former =
        of == std::to_string(application_.head.id.value) ||
        (i.head.project == application_.head.project && application_.name != default_project &&
         std::ranges::count(i.profiles, application_.name) != 0);
    if (!is_former && (of.empty() || !is_new_here)) return;
    const auto all = expand(s_, i);
    if (!uses_same_data(i.head.project, all.devices)) return;
    if (is_former) site.rank = std::max({site.rank, lost_rank_, std::size_t{1}});
    if (move_state_of(i).is_meant_to_run() ||
        units::is_true(value_in(all.config, "boot.autostart")))
      site.rival = named("instance", i);
  }

  /// Returns whether the application `other` has priority for using the data on the member. An
  /// application that has used the data keeps that priority even while it is replacing a replica.
  /// If two applications both wait for their first replica, the older application wins.
  [[nodiscard]] bool claims(const profile& other, member_id on,
                            const std::vector<std::uint64_t>& volumes) const {
    const auto revisions = revisions_of(s_, other);
    if (!revisions.empty() && recency_in(revisions.back(), on, volumes) != 0) return true;
    return other.head.id.value < application_.head.id.value && replicas_of(s_, other).empty();
  }

  const state_view& s_;
  const profile& application_;
  const application_revision latest_;
  const instance& next_;
  const exclusive_resources needs_;
  std::vector<profile> competitors_;  ///< other applications that name the same data
  std::size_t lost_rank_ = 0;
};

failure no_vacant_member(const exclusive_resources& needs) {
  return fail(
      errc::unavailable,
      "No member can take another replica, as each needs " + needs.text() +
          " for itself. Lower application.replicas" +
          (needs.volume.empty() ? "" : ", or create the volume on another member") +
          (needs.holds_data() ? ", or set application.strategy=start-first if replicas may share it"
                              : ""));
}

failure lost_data(const state_view& s, const profile& application,
                  const application_revision& latest, const exclusive_resources& needs) {
  const auto text = "No replica is started, as the data in " + needs.text() +
                    " was deleted or lost with its member. ";
  for (const auto id : latest.data_volumes)
    if (const auto restored = restored_volume(s, latest, id, false))
      return fail(errc::unavailable,
                  text + "To use the restored data, set source=" + restored->name +
                      " with \"incus profile device set " + application.name + "\"");
  return fail(errc::unavailable, text + "Restore it, or run \"muster app restart " +
                                     application.name +
                                     "\" to start with the data that the members have now");
}

}  // namespace

void forget_lost_data(const state_view& s, application_revision& revision) {
  revision = with_restored_volumes(s, revision);
  const auto home = home_of(s, revision.home, "storage.volumes");
  std::erase_if(revision.data_volumes,
                [&](auto id) { return !s.get({table::volume, home, {id}}); });
  std::erase_if(revision.data_members,
                [&](auto m) { return !s.get({table::member, {}, {m.value}}); });
}

void inherit_data(const state_view& s, const application_revision& before,
                  application_revision& next) {
  next.data_volumes = before.data_volumes;
  next.data_members = before.data_members;
  next.data_origins = before.data_origins;
  if (written_sources(next) != written_sources(before) ||
      value_in(next.profile_config, restarted_key) !=
          value_in(before.profile_config, restarted_key))
    forget_lost_data(s, next);
}

void record_data_locations(const state_view& s, const profile& application,
                           const std::vector<instance>& replicas, application_revision& latest) {
  std::vector<member_id> members;
  std::vector<std::uint64_t> volumes;
  for (const auto& replica : replicas) {
    const auto uses = exclusive_resources_of(s, application, replica);
    if (!uses.directory.empty()) members.push_back(replica.owner);
    if (uses.volume.empty()) continue;
    if (const auto ids = written_volumes(s, replica, replica.owner))
      volumes.insert(volumes.end(), ids->begin(), ids->end());
  }
  put_last(latest.data_members, members);
  put_last(latest.data_volumes, volumes);
  if (!supports(s, feature::volume_identities)) return;
  const auto known = std::exchange(latest.data_origins, {});
  for (const auto id : latest.data_volumes) {
    const auto v = s.row<volume>(home_of(s, latest.home, "storage.volumes"), {id});
    const auto key = std::to_string(id);
    if (auto origin = v ? volume_origin(*v) : value_in(known, key); !origin.empty())
      latest.data_origins[key] = std::move(origin);
  }
}

std::string second_writer(const state_view& s, const profile& application,
                          const application_revision& latest,
                          const std::vector<instance>& replicas) {
  for (const auto& replica : replicas) {
    const data_survey survey(s, application, latest, replica);
    if (const auto site = survey.site_on(replica.owner, {}); site && !site->rival.empty())
      return "Replica " + in_quotes(replica.name) + " needs " + survey.needs().text() +
             " for itself, but " + site->rival +
             " also uses it. Stop that instance and set its boot.autostart=false, or delete it";
  }
  return {};
}

result<std::vector<member_id>> unsuitable_members(const state_view& s, const profile& application,
                                                  const application_revision& latest,
                                                  const std::vector<instance>& others,
                                                  const instance& next) {
  const data_survey survey(s, application, latest, next);
  const auto& needs = survey.needs();
  if (needs.text().empty()) return std::vector<member_id>{};
  if (!needs.address.empty() && std::ranges::any_of(others, [&](const instance& other) {
        return !exclusive_resources_of(s, application, other).address.empty();
      }))
    return fail(errc::unavailable, "Only one replica can have " + needs.text() +
                                       ": set application.replicas=1, or remove the address");
  std::vector<member_id> unsuitable;
  std::vector<data_site> vacant;
  for (const auto& m : hosting_members(s)) {
    unsuitable.push_back(m.id());
    if (auto site = survey.site_on(m.id(), others)) vacant.push_back(*std::move(site));
  }
  if (vacant.empty()) return no_vacant_member(needs);
  // Only a member with the most recent data is acceptable. With older data, the application would
  // seem to have lost writes.
  const auto best = std::ranges::max(vacant, {}, &data_site::rank);
  if (best.rank < survey.lost_rank()) return lost_data(s, application, latest, needs);
  const auto allowed = std::erase_if(unsuitable, [&](member_id m) {
    return std::ranges::any_of(vacant, [&](const data_site& site) {
      return site.on == m && site.rank == best.rank && site.rival.empty();
    });
  });
  if (allowed != 0) return unsuitable;
  return fail(errc::unavailable,
              "No replica is started, as " + best.rival + " also uses " + needs.text() +
                  ". Delete that instance or application, give the device another source, or set "
                  "application.strategy=start-first if they may share it");
}

}  // namespace muster::workflows
