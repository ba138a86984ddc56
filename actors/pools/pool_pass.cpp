#include "actors/pools/pool_pass.hpp"

#include "actors/pools/disk_identity.hpp"
#include "actors/pools/mount_table.hpp"
#include "actors/pools/pool_places.hpp"
#include "actors/state/spreads/pool_health.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/box/container.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/expanded.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/folder_modes.hpp"
#include "storage/identity.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/threads/tasks.hpp"

#include <algorithm>
#include <filesystem>

namespace muster::keeper {

namespace {

constexpr auto absent_least = std::chrono::minutes(1);
constexpr const char* wipe_key = "source.wipe";
constexpr const char* wipe_expired_hint =
    ". The earlier source.wipe=true has expired: check that source still names the right disk, "
    "then "
    "unset source.wipe and set it again";

/// @errors errc::refused: a newer build has made the row
result<const pool_driver*> driver_of(const keeper_settings& with, const object& row) {
  if (const auto* known = find_driver(with.pools, kind_of(row))) return known;
  return fail(errc::refused, "this version of the server does not support the storage driver \"" +
                                 std::string(kind_of(row)) + "\"");
}

string_map config_on(const object& row, member_id self) {
  auto all = config_of(row);
  const auto& parts = spread_of(row)->parts;
  if (const auto own = parts.find(self); own != parts.end())
    for (const auto& [key, value] : own->second.config) all[key] = value;
  return all;
}

bool requests_wipe(const object& row, member_id self) {
  return units::is_true(value_in(config_on(row, self), wipe_key));
}

/// Gives a member that sets up a shared pool the source of the members that have the pool.
status adopt_shared_source(const object& row, pool_request& request) {
  if (!is_shared_driver(kind_of(row)) || request.before || request.was_made) return ok();
  const auto& parts = spread_of(row)->parts;
  for (const auto& [member, part] : parts) {
    const auto source = value_in(part.config, "source");
    if (part.state != part_state::created || part.version == 0 || source.empty()) continue;
    if (request.config.try_emplace("source", source).first->second == source) return ok();
    return fail(errc::refused, "source must be \"" + source + "\", as on the other members");
  }
  return ok();
}

/// One look, with what it needs at hand.
class look {
public:
  look(keeper_state& state, const acting_member& me)
      : state_(state), with_(*state.with), self_(me.self), cluster_(me.cluster), view_(*me.view) {}

  void run(bool is_first, bool checks_disks) {
    const auto now = situation_now(is_first);
    update_expired_wipes(now);
    for (const auto& t : plan(now)) carry_out(t, now);
    report_read_only_pools(now);
    report_bypassed_pools(now);
    check_disks(now, checks_disks);
  }

private:
  /// What is lost is written again at a later look.
  void write(command_body what) {
    if (auto said = with_.write(std::move(what)); !said)
      with_.log("Failed to report the status of storage pools: " + said.error().detail);
  }

  /// Expires the wipe requests that are older than this process, because a reboot can give a device
  /// name to another disk, and those whose disks were exchanged. Forgets the requests that are no
  /// longer stored.
  void update_expired_wipes(const situation& now) {
    std::set<row_key> expired;
    const auto known = std::exchange(state_.wiped_disks, {});
    for (const auto& row : now.wanted) {
      if (!requests_wipe(row, self_)) continue;
      const auto key = key_of(row);
      const auto source = value_in(config_on(row, self_), "source");
      const std::pair disks{source, identify_disks(source)};
      const auto& meant =
          known.contains(key) && known.at(key).first == source ? known.at(key) : disks;
      state_.wiped_disks[key] = meant;
      if (!state_.has_reconciled || state_.expired_wipes.contains(key) || disks != meant)
        expired.insert(key);
    }
    state_.expired_wipes = std::move(expired);
    state_.has_reconciled = true;
  }

  /// Returns whether this attempt may wipe the pool's disks, and expires the request. A member that
  /// was offline during the command must not wipe, so the current state is consulted.
  bool take_wipe_request(const object& row) {
    const auto key = key_of(row);
    if (!state_.expired_wipes.insert(key).second || !with_.readable()) return false;
    const auto me = with_.acting();
    const auto current = me ? me->view->get(key) : nullptr;
    return current && config_on(*current, self_) == config_on(row, self_) &&
           !state::is_raised(*me->view, warning_type::change_missed, self_, key);
  }

  /// Raises or resolves the warning about each pool whose file system has become read-only.
  void report_read_only_pools(const situation& now) {
    constexpr const char* type = warning_type::pool_read_only;
    const auto mounts = mount_table::read();
    if (!mounts)
      return with_.log("Failed to check for read-only storage pools: " + mounts.error().detail);
    for (const auto& row : now.wanted) {
      const auto key = key_of(row);
      if (!now.made.contains(key)) continue;
      const std::string name(name_of(row));
      const auto source = value_in(config_on(row, self_), "source");
      // A block device is writable even if /dev is mounted read-only.
      const bool is_read_only = mounts->is_read_only(pool_place(with_.data_dir, name)) ||
                                (!source.starts_with("/dev/") && mounts->is_read_only(source));
      if (is_read_only == state::is_raised(view_, type, self_, key)) continue;
      const auto text = "The file system of storage pool \"" + name +
                        "\" is read-only, usually because its disk is full or faulty: check the "
                        "kernel log, remove the cause, and mount the file system again";
      if (is_read_only)
        write(raise_warning{type, self_, key, text, severity::high});
      else
        write(settle_warning{type, self_, key});
    }
  }

  /// Raises the warning if there is a problem, and resolves the warning otherwise.
  void update_warning(const char* type, const object& pool, const std::string& problem,
                      severity weight = severity::high) {
    const auto key = key_of(pool);
    const auto text = "Storage pool \"" + std::string(name_of(pool)) + "\": " + problem;
    const bool is_open = state::is_raised(view_, type, self_, key);
    if (problem.empty() && is_open) write(settle_warning{type, self_, key});
    if (problem.empty() ||
        (is_open &&
         std::ranges::any_of(view_.referring<warning>(by_subject(key)), [&](const warning& w) {
           return w.location == self_ && w.message == text;
         })))
      return;
    write(raise_warning{type, self_, key, text, weight});
  }

  void check_disks(const situation& now, bool starts_checks) {
    for (const auto& row : now.wanted) {
      const auto* of = find_driver(with_.pools, kind_of(row));
      if (!of || !of->find_damage || !now.made.contains(key_of(row)) ||
          state_.failed.contains(key_of(row)))
        continue;
      auto& check = state_.checks[key_of(row)];
      if (starts_checks) check.start_if_due(*of, wish_of(row));
      if (const auto damage = check.take_damage())
        update_warning(warning_type::pool_degraded, row, *damage);
      if (const auto done = check.take_maintenance())
        update_warning(warning_type::pool_maintenance_failed, row,
                       *done ? "" : done->error().detail);
    }
  }

  situation situation_now(bool is_first) {
    situation now;
    now.self = self_;
    now.is_first = is_first;
    if (const auto pool = view_.by_name<storage_pool>({}, state_.name))
      now.wanted.emplace_back(*pool);
    for (const auto& left : view_.all<leftover>())
      if (left.of.where == table::storage_pool && left.of_name == state_.name)
        now.left.push_back(left);
    for (const auto& [key, m] : state_.made->all()) {
      now.made[key] = spread_of(m.row)->version;
      if (m.cluster != cluster_) now.strange.insert(key);
    }
    now.failed = state_.failed;
    note_absent(now);
    return now;
  }

  void note_absent(situation& now) {
    const auto at = std::chrono::steady_clock::now();
    std::map<row_key, std::chrono::steady_clock::time_point> absent;
    for (const auto& [key, version] : now.made) {
      const auto is_it = [key = key](const object& row) { return key_of(row) == key; };
      if (std::any_of(now.wanted.begin(), now.wanted.end(), is_it)) continue;
      const auto known = state_.absent_since.find(key);
      absent[key] = known == state_.absent_since.end() ? at : known->second;
      if (at - absent[key] >= absent_least) now.long_absent.insert(key);
    }
    state_.absent_since = std::move(absent);
    // The absence must not be one of old records.
    if (!now.long_absent.empty() && !with_.readable()) now.long_absent.clear();
  }

  void carry_out(const task& t, const situation& now) {
    if (const auto check = state_.checks.find(t.key); check != state_.checks.end()) {
      if (!check->second.await_idle()) return;  // a later pass tries again
      state_.checks.erase(check);
    }
    if (t.what == step::remove) return remove(t.key, now);
    if (t.what == step::report_gone) return report(t.key, 0, part_state::created, {}, {});
    for (const auto& row : now.wanted)
      if (key_of(row) == t.key) return t.what == step::make ? make(row, now) : report_made(row);
  }

  pool_request wish_of(const object& row) const {
    pool_request w{with_.data_dir, std::string(name_of(row)), config_on(row, self_), std::nullopt,
                   false};
    w.cluster = cluster_;
    w.server = view_.row<member>({}, {self_.value}).value_or(member{}).name;
    w.has_mark = state_.made->has_mark(key_of(row));
    w.is_in_use = holds_something(row);
    for (const auto& pool : view_.all<storage_pool>())
      if (pool.name != w.name) w.others.push_back(pool.name);
    const auto& reported = spread_of(row)->parts;
    const auto own = reported.find(self_);
    w.was_made = own != reported.end() && own->second.state == part_state::created &&
                 own->second.version != 0;
    const auto before = state_.made->all().find(key_of(row));
    if (before != state_.made->all().end() && spread_of(before->second.row)->version != 0) {
      const auto& parts = spread_of(before->second.row)->parts;
      w.before = config_on(before->second.row, parts.empty() ? self_ : parts.begin()->first);
      // Where a pool lies is chosen here, and perhaps not reported yet.
      if (const auto* of = find_driver(with_.pools, kind_of(row)))
        for (const auto key : of->chosen)
          if (const auto at = w.before->find(std::string(key)); at != w.before->end())
            w.config.insert(*at);
    }
    return w;
  }

  /// Returns whether the user gave a `dir` pool a directory outside the data directory.
  bool has_own_source(const object& pool) const {
    std::error_code none;
    return std::filesystem::is_symlink(pool_place(with_.data_dir, std::string(name_of(pool))),
                                       none);
  }

  bool keeps_instances_outside(const object& pool) const {
    return is_stored_in_data_dir(std::get<storage_pool>(pool), has_own_source(pool));
  }

  /// Records for the helper processes where the pool `default` stores new instances.
  status mark_default_pool(const object& pool) const {
    if (name_of(pool) != "default") return ok();
    const auto mark = with_.data_dir + instances::own_instances_mark;
    std::error_code failed;
    if (!keeps_instances_outside(pool))
      return std::filesystem::exists(mark, failed) ? ok() : storage::write_file_durably(mark, "");
    std::filesystem::remove(mark, failed);
    return failed ? fail(errc::refused, "cannot remove " + mark + ": " + failed.message()) : ok();
  }

  /// Returns why instances of the pool are in the data directory instead of on the pool's own
  /// storage; empty if none are.
  std::string bypass_of(const object& pool) const {
    const auto directory = instances::containers_directory(with_.data_dir);
    if (keeps_instances_outside(pool))
      return "an earlier release created the pool, so its instances are stored in " + directory +
             " instead of on the pool's own storage";
    for (const auto& i : view_.referring<instance>(by_id(table::member, self_))) {
      std::error_code none;
      const auto files = instances::container_directory(with_.data_dir, i.head.id);
      if (i.owner == self_ &&
          std::filesystem::is_directory(std::filesystem::symlink_status(files, none)) &&
          root_pool_of(expand(view_, i).devices) == name_of(pool))
        return "the instance \"" + i.name + "\" of project \"" +
               project_name(view_, i.head.project) +
               "\" was recovered from an earlier pool of that name, and is still stored in " +
               directory + ". A move to another member also puts the instance into the pool";
    }
    return {};
  }

  void report_bypassed_pools(const situation& now) {
    for (const auto& row : now.wanted)
      if (name_of(row) == "default" && now.made.contains(key_of(row)) &&
          (kind_of(row) != "dir" || has_own_source(row)))
        update_warning(warning_type::pool_bypassed, row, bypass_of(row), severity::low);
  }

  bool holds_something(const object& pool) const {
    const auto here = by_id(table::member, self_);
    const auto volumes = view_.referring<volume>(here);
    const auto instances = view_.referring<instance>(here);
    return std::any_of(volumes.begin(), volumes.end(),
                       [&](const volume& v) { return v.pool == head_of(pool).id; }) ||
           (!keeps_instances_outside(pool) &&
            std::any_of(instances.begin(), instances.end(), [&](const instance& i) {
              return root_pool_of(expand(view_, i).devices) == name_of(pool);
            }));
  }

  /// What is made is known before: whatever happens then, it can be removed.
  result<string_map> begin(const object& row) {
    if (state_.made->all().contains(key_of(row))) return string_map{};
    auto kept = keep(row, 0, {});
    return kept ? result<string_map>(string_map{}) : kept.error();
  }

  /// @param version 0: not made yet.
  status keep(const object& row, std::uint64_t version, const string_map& chosen) {
    made m{cluster_, row};
    auto& across = *spread_of(m.row);
    auto own = across.parts[self_].config;
    for (const auto& [k, v] : chosen) own[k] = v;
    across.version = version;
    across.parts = {{self_, {own, part_state::created, {}, version}}};
    return state_.made->keep(m);
  }

  /// Fails while the directory or mount of a deleted pool of the same name is in the way of a new
  /// pool, which would otherwise store its data there. Retries a failed removal first.
  status remove_predecessor(const object& row, const situation& now) {
    const std::string name(name_of(row));
    for (const auto& [key, version] : now.made) {
      const auto old = state_.made->all().find(key);
      if (key == key_of(row) || old == state_.made->all().end() ||
          name_of(old->second.row) != name || is_superseded(key, name))
        continue;
      if (now.failed.contains(key) && now.failed.at(key) == 0) remove(key, now);
      std::error_code missing;
      const auto place = pool_place(with_.data_dir, name);
      if (state_.made->all().contains(key) &&
          std::filesystem::exists(std::filesystem::symlink_status(place, missing)))
        return fail(errc::refused,
                    "a deleted storage pool of the same name still occupies " + place +
                        ": see `incus warning list` for the reason, or choose another name");
    }
    return ok();
  }

  void make(const object& row, const situation& now) {
    const auto key = key_of(row);
    const auto version = spread_of(row)->version;
    const auto how = driver_of(with_, row);
    const auto is_free = how ? remove_predecessor(row, now) : status(how.error());
    auto chosen = is_free ? begin(row) : result<string_map>(is_free.error());
    auto w = wish_of(row);
    if (auto same = adopt_shared_source(row, w); !same) chosen = same.error();
    const bool has_wipe = !w.before && !w.was_made && requests_wipe(row, self_);
    const bool is_wipe_expired = has_wipe && !take_wipe_request(row);
    if (is_wipe_expired) w.config.erase(wipe_key);
    if (chosen) chosen = (*how)->make(w);
    if (const auto marked = chosen ? mark_default_pool(row) : ok(); !marked)
      chosen = marked.error();
    if (const auto given = value_in(config_on(row, self_), "source");
        chosen && !given.empty() && !w.before && !w.was_made)
      (*chosen)["volatile.initial_source"] = given;
    fault_point("keeper.after_make");
    const auto place = pool_place(with_.data_dir, w.name);
    state_.availability = chosen ? ok() : status(chosen.error());
    state_.is_mounted = is_mount_point(place);
    state_.has_reported = true;
    with_.told_pool(w.name, state_.availability, state_.is_mounted);
    if (chosen)
      if (auto kept = keep(row, version, *chosen); !kept) chosen = kept.error();
    if (chosen) (void)state_.made->note_mark(key, is_apart(place)).ok();
    const auto& parts = spread_of(row)->parts;
    const auto part = parts.find(self_);
    if (chosen) {
      if (is_due(*spread_of(row), self_) || part == parts.end() ||
          part->second.state != part_state::created)
        report(key, version, part_state::created, {}, *chosen);
      return;
    }
    state_.failed[key] = version;
    const auto why = chosen.error().detail + (is_wipe_expired ? wipe_expired_hint : "");
    with_.log(std::string(name_of(row)) + " cannot be created on this member: " + why);
    if (has_wipe && view_.only<cluster>().value_or(cluster{}).level >= levels::seventh)
      report_failed_wipe(key, version, why);
    else if (part == parts.end() || part->second.version < version || part->second.reason != why)
      report(key, version, part_state::errored, why, {});
  }

  /// The report removes `source.wipe` from the cluster state, so a later one is a new request.
  void report_failed_wipe(const row_key& key, std::uint64_t version, const std::string& why) {
    const auto reported =
        with_.write(report_part{key, self_, version, part_state::errored, why, {}});
    if (!reported)
      with_.log("Failed to report the status of storage pools: " + reported.error().detail);
    else if (reported->done)
      state_.expired_wipes.erase(key);
  }

  /// Returns whether a newer pool of the same name is set up here. Drivers find a pool's storage by
  /// its name, so the removal of the old pool would hit the new pool.
  bool is_superseded(const row_key& key, const std::string& name) const {
    const auto current = view_.by_name<storage_pool>({}, name);
    if (!current || key_of(*current) == key) return false;
    const auto at = state_.made->all().find(key_of(*current));
    return at != state_.made->all().end() && at->second.cluster == cluster_ &&
           spread_of(at->second.row)->version != 0;
  }

  void remove(const row_key& key, const situation& now) {
    const auto& m = state_.made->all().at(key);
    const auto how = driver_of(with_, m.row);
    auto w = wish_of(m.row);
    const bool is_strange_pool = m.cluster != cluster_;
    // Other members may already use the shared storage for a new pool of this name.
    w.is_deleted = !is_strange_pool && !view_.find(table::storage_pool, {}, w.name);
    const bool has_successor = is_superseded(key, w.name);
    if (has_successor)
      with_.log("the files of the deleted storage pool " + w.name +
                " are kept, because a new pool has that name");
    // Containers that were put aside with their cluster lie over images in its pools.
    const bool stays = is_strange_pool && instances::has_containers_aside(with_.data_dir);
    auto gone = how && !stays && !has_successor ? (*how)->remove(w) : ok();
    if (gone) gone = state_.made->forget(key);
    if (!gone && is_strange_pool) {
      with_.log("The storage pool " + w.name + " of an earlier cluster stays on the disk. " +
                (gone.error().code == errc::refused
                     ? "\"incus admin recover\" offers the instances and volumes in that pool"
                     : gone.error().detail));
      warn_on_error(state_.made->forget(key), "Failed to forget the storage pool " + w.name);
    } else if (!gone) {
      state_.failed[key] = 0;
      with_.log(w.name + " cannot be removed from this member: " + gone.error().detail);
    }
    // A removal that only has to wait is retried, and is not reported as a failure.
    if (!gone && !is_strange_pool && gone.error().code == errc::busy) return;
    for (const auto& l : now.left)
      if (l.on == self_ && l.of == key && (gone || l.reason != gone.error().detail))
        report(key_of(l), 0, gone ? part_state::created : part_state::errored,
               gone ? "" : gone.error().detail, {});
  }

  void report_made(const object& row) {
    report(key_of(row), spread_of(row)->version, part_state::created, {},
           spread_of(state_.made->all().at(key_of(row)).row)->parts.begin()->second.config);
  }

  void report(const row_key& key, std::uint64_t version, part_state what, const std::string& why,
              const string_map& chosen) {
    write(report_part{key, self_, version, what, why, chosen});
  }

  keeper_state& state_;
  const keeper_settings& with_;
  member_id self_;
  std::string cluster_;
  const state_view& view_;
};

}  // namespace

void run_pool_pass(keeper_state& state, bool retries_failures) {
  auto me = state.with->acting();
  const bool is_first = !me || identity_of(*me) != state.looked_in;
  if (is_first) {
    state.looked_in.clear();
    state.absent_since.clear();
    if (!me || !state.with->readable()) return;  // a join is not complete; the records may be old
    me = state.with->acting();
    if (!me) return;
  }
  if (is_first || retries_failures) state.failed.clear();
  state.looked_in = identity_of(*me);
  look now(state, *me);
  now.run(is_first, retries_failures && !is_first);
}

void report_unmounted_pools(const keeper_settings& with) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  const made_files pools(with.data_dir, table::storage_pool);
  std::map<std::string, storage::task<bool>> checks;
  for (const auto& [key, pool] : pools.all()) {
    const std::string name(name_of(pool.row));
    checks[name] = storage::start_task(
        "check of pool " + name,
        [place = pool_place(with.data_dir, name), has_mark = pools.has_mark(key)] {
          storage::close_pool(place);
          return !has_mark || storage::load_pool_mark(place).has_value();
        });
    checks[name].detach();
  }
  for (auto& [name, is_mounted] : checks)
    if (!is_mounted.wait_until(deadline))
      with.told_pool(name, fail(errc::unavailable, "its disk does not answer: see the kernel log"),
                     false);
    else if (!is_mounted.get())
      with.told_pool(name, fail(errc::unavailable, "its disk has not been mounted yet"), false);
}

}  // namespace muster::keeper
