#include "actors/vaults/restore_plan.hpp"

#include "actors/node/secrets.hpp"
#include "actors/scheduler/architecture_rules.hpp"
#include "actors/state/handlers.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/restrictions/volatile_keys.hpp"
#include "actors/state/rules.hpp"
#include "actors/state/volume_owners.hpp"
#include "actors/state/volumes.hpp"
#include "actors/vaults/backup_origins.hpp"
#include "actors/vaults/restore_checks.hpp"
#include "actors/workflows/instances/remakes.hpp"
#include "actors/workflows/revisions/exclusive_resources.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/expanded.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/relations/mac_patterns.hpp"
#include "storage/disk/sha256.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

/// Returns the device with its pool and network replaced as the request's mappings say.
string_map mapped_device(string_map device, const restore_request& request) {
  if (const auto pool = value_in(device, "pool"); !pool.empty())
    device["pool"] = request.pools(pool);
  if (value_in(device, "type") != "nic") return device;
  for (const std::string key : {"network", "parent"}) {
    const auto old = value_in(device, key);
    if (old.empty() || request.networks(old) == old ||
        (key == "parent" && !request.networks.names.contains(old)))
      continue;
    device[key] = request.networks(old);
    device.erase("ipv4.address");
    device.erase("ipv6.address");
  }
  return device;
}

class restore_planner {
public:
  restore_planner(const context& ctx, const caller& by, const vault& v,
                  const restore_request& request, saved_record saved)
      : ctx_(ctx),
        by_(by),
        vault_(v),
        request_(request),
        saved_(std::move(saved)),
        state_(ctx.server().local_view()),
        trial_(*state_),
        is_repeat_(is_outstanding(*state_, v, request.origin, request.step)) {
    trial_.begin({state_->applied().value + 1}, wall_ms());
  }

  result<restore_plan> plan() {
    MUSTER_TRY(plan_project());
    if (saved_.it) MUSTER_TRY(plan_identity());
    if (request_.is_one_of_many && !plan_.is_complete)
      plan_.replaced_by = active_application().value_or(profile{}).name;
    if (plan_.is_complete || !plan_.replaced_by.empty()) return std::move(plan_);
    if (saved_.it) {
      MUSTER_TRY(plan_profiles());
      plan_devices();
    }
    MUSTER_TRY(check_mappings_apply());
    MUSTER_TRY(check_pools());
    if (!is_copy_)
      MUSTER_TRY(check_no_surviving_files(ctx_, *state_, vault_, saved_, request_.copies_volumes));
    for (const auto& v : saved_.volumes)
      MUSTER_TRY(saved_.it ? plan_attached_volume(v) : plan_single_volume(v));
    if (saved_.it) MUSTER_TRY(plan_instance());
    for (const auto& pattern : saved_.excluded)
      plan_.remarks.push_back(pattern + " was excluded from the backup");
    MUSTER_TRY(plan_space(ctx_, needed_, request_.ignores_space || !saved_.excluded.empty(),
                          plan_.actions));
    return std::move(plan_);
  }

private:
  status dry_run_create(const std::string& what, const object& row) {
    const auto made = state::handle(trial_, by_.who, create_object{row});
    if (made.done) return ok();
    const bool is_name_on_network = made.why.detail.find("DNS name") != std::string::npos;
    return fail(made.why.code,
                "Cannot create " + what + ": " + made.why.detail +
                    (is_name_on_network ? ". Restore it with --as NAME or --network NAME" : ""));
  }

  /// Returns the application that the saved instance belonged to, if that application is currently
  /// set to run instances.
  [[nodiscard]] std::optional<profile> active_application() const {
    if (!saved_.it || plan_.has_record || !saved_.it->config.contains(replica_of_key))
      return std::nullopt;
    for (const auto& saved : saved_.profiles)
      if (auto now = state_->by_name<profile>(home_, saved.name);
          now && settings_of(saved) &&
          settings_of(*now).value_or(application_settings{}).replicas != 0)
        return now;
    return std::nullopt;
  }

  status plan_project() {
    plan_.in = saved_.in;
    if (!request_.project.empty()) plan_.in.name = request_.project;
    if (!trial_.find(table::project, {}, plan_.in.name)) {
      MUSTER_TRY(dry_run_create("project " + in_quotes(plan_.in.name), plan_.in));
      plan_.actions.push_back("create project " + plan_.in.name);
    }
    home_ = {trial_.find(table::project, {}, plan_.in.name).value_or(object_id{}).value};
    is_copy_ = request_.is_copy;
    return ok();
  }

  /// Handles an existing instance that has the destination's name. Fails unless it is the saved
  /// instance itself (`is_same`), and has either lost its files or was restored by an earlier
  /// attempt.
  status plan_name_conflict(const instance& there, bool is_same) {
    const auto what = "Instance " + in_quotes(there.name);
    if (!is_copy_ || is_same) MUSTER_TRY(check_owner_online(ctx_, *state_, there.owner, what));
    const bool is_lost = there.status == instance_status::error;
    if (is_same && is_repeat_ && !is_lost && there.status != instance_status::creating) {
      plan_.is_complete = true;
      plan_.next = there;
      return ok();
    }
    if (!is_same || !is_lost)
      return fail(errc::conflict,
                  "an instance named " + in_quotes(there.name) +
                      " already exists: restore the backup under another name with --as NAME");
    if (awaits_promotion(there) && !there.seeded.empty()) return needs_promotion(there);
    if (there.owner != ctx_.server().self() || !request_.pools.names.empty())
      return fail(errc::conflict, what +
                                      " has lost its files, but still has a record. Restore it "
                                      "without --target and --pool, or delete it first");
    plan_.has_record = true;
    plan_.next = there;
    return ok();
  }

  status plan_identity() {
    auto next = *saved_.it;
    next.owner = ctx_.server().self();
    MUSTER_TRY(scheduler::check_architecture_of_owner(*state_, next));
    if (!request_.name.empty()) next.name = request_.name;
    if (!state::is_valid_instance_name(next.name))
      return fail(errc::bad_request, in_quotes(next.name) + " is not a valid instance name");
    plan_.starts = request_.starts && next.wanted != power::stopped;
    const auto copy_uuid =
        with_mac_pattern(trial_, home_, uuid_of_copy(next.uuid, plan_.in.name + "/" + next.name));
    if (const auto there = trial_.by_name<instance>(home_, next.name)) {
      MUSTER_TRY(plan_name_conflict(*there, there->uuid == next.uuid || there->uuid == copy_uuid));
      is_copy_ = there->uuid != next.uuid;
    } else {
      is_copy_ = is_copy_ || trial_.is_referred<instance>(by_uuid(next.uuid));
      if (is_copy_)
        next.uuid = trial_.is_referred<instance>(by_uuid(copy_uuid))
                        ? with_mac_pattern(trial_, home_, node::make_uuid({0}))
                        : copy_uuid;
      next.head.project = home_;
      std::erase_if(next.config, [](const auto& item) {
        return state::volatile_scope_of(item.first) == state::volatile_scope::instance_only;
      });
      plan_.next = std::move(next);
    }
    if (plan_.is_complete) return ok();
    // The restored instance needs no base image, because the backup has all its files.
    plan_.next->image_fingerprint.clear();
    plan_.next->tree = "tree-" + node::make_uuid({0});
    plan_.next->wanted = power::stopped;
    return ok();
  }

  /// Returns whether a profile is the untouched default profile of a new project.
  [[nodiscard]] bool is_blank(const profile& p) const {
    bool is_used = false;
    each_user_of_profile(trial_, p, [&](const instance&) { is_used = true; });
    return p.name == "default" && p.head.project == home_ && p.config.empty() &&
           p.devices.empty() && !is_used && plan_.in.name != default_project;
  }

  status plan_profile(profile p) {
    p.head.project = home_of(trial_, home_, "profiles");
    const auto there = trial_.by_name<profile>(p.head.project, p.name);
    const bool is_kept = there && !is_blank(*there);
    for (const auto& [name, device] : is_kept ? there->devices : p.devices) devices_[name] = device;
    if (is_kept) {
      if (there->config != p.config || there->devices != p.devices)
        plan_.remarks.push_back("profile " + p.name +
                                " differs from the backup, and stays as it is");
      return ok();
    }
    for (auto& [name, device] : p.devices) device = mapped_device(device, request_);
    if (const auto replicas = value_in(p.config, "application.replicas");
        units::number(replicas).value_or(0) != 0) {
      p.config["application.replicas"] = "0";
      plan_.remarks.push_back("application " + p.name +
                              " is inactive; to launch it: incus profile set " + p.name +
                              " application.replicas=" + replicas + " --project " + plan_.in.name);
      if (!saved_.volumes.empty())
        plan_.remarks.push_back("new replicas use the volumes of " + plan_.next->name +
                                ": leave that instance stopped, and delete it after the launch");
    }
    plan_.actions.push_back("create profile " + p.name);
    if (there) p.head = there->head;
    plan_.profiles.push_back(p);
    if (!there) return dry_run_create("profile " + in_quotes(p.name), p);
    trial_.put(p);
    return ok();
  }

  status plan_profiles() {
    if (plan_.has_record) {
      devices_ = expand(trial_, *plan_.next).devices;
      return ok();
    }
    for (const auto& p : saved_.profiles) MUSTER_TRY(plan_profile(p));
    for (const auto& [name, device] : plan_.next->devices) devices_[name] = device;
    keep_saved_disks();
    return ok();
  }

  /// Gives the restored instance the disks that it had at the time of the backup, although its
  /// profiles may have lost, changed or gained disks since. An instance that is restored as a copy
  /// does not get the writable volumes that its profiles have gained.
  void keep_saved_disks() {
    const auto saved = saved_.devices();
    const auto has_same = [](const string_map& a, const string_map& b, const char* key) {
      return value_in(a, key) == value_in(b, key);
    };
    for (const auto& [name, device] : saved) {
      if (value_in(device, "pool").empty()) continue;
      const auto now = devices_.contains(name) ? devices_.at(name) : string_map{};
      if (value_in(device, "path") == "/"
              ? now.empty() && root_pool_of(devices_).empty()
              : !has_same(now, device, "pool") || !has_same(now, device, "source"))
        devices_[name] = device;
    }
    for (auto& [name, device] : devices_) {
      const auto source = value_in(device, "source");
      if (value_in(device, "pool").empty() || source.empty() ||
          (saved.contains(name) && has_same(saved.at(name), device, "source")))
        continue;
      const bool hides_saved = std::ranges::any_of(saved, [&, &now = device](const auto& one) {
        return now.contains("path") && has_same(one.second, now, "path");
      });
      const bool is_left_out = hides_saved || (is_copy_ && !written_source(device).empty());
      plan_.remarks.push_back("a profile has gained the device " + name + " with volume " + source +
                              " since the backup; it is " +
                              (is_left_out ? "left out" : "attached"));
      if (is_left_out) device = {{"type", "none"}};
    }
  }

  /// Adds a device to the instance itself wherever the device from its profiles is missing or
  /// differs from what the restore needs.
  void plan_devices() {
    const auto inherited = expand(trial_, *plan_.next).devices;
    for (const auto& [name, device] : devices_) {
      auto wanted = mapped_device(device, request_);
      if (is_copy_ && !plan_.has_record && value_in(wanted, "nictype") != "routed")
        for (const char* key : {"hwaddr", "ipv4.address", "ipv6.address", "ipv4.routes.external",
                                "ipv6.routes.external"})
          wanted.erase(key);
      if (wanted.size() != device.size())
        plan_.remarks.push_back("device " + name + " loses its fixed addresses");
      if (!inherited.contains(name) || inherited.at(name) != wanted)
        plan_.next->devices[name] = wanted;
    }
  }

  [[nodiscard]] status check_mappings_apply() const {
    if (request_.is_one_of_many) return ok();
    std::set<std::string> pools{""};
    std::set<std::string> networks;
    for (const auto& v : saved_.volumes) pools.insert(v.pool);
    for (const auto& [name, device] : devices_) {
      pools.insert(value_in(device, "pool"));
      if (device.contains("network")) networks.insert({"", device.at("network")});
      if (device.contains("parent")) networks.insert(device.at("parent"));
    }
    for (const auto& [from, to] : request_.pools.names)
      if (!pools.contains(from))
        return fail(errc::bad_request,
                    "The backup uses no storage pool " + in_quotes(from) + ": correct --pool");
    for (const auto& [from, to] : request_.networks.names)
      if (!networks.contains(from))
        return fail(errc::bad_request,
                    "The backup uses no network " + (from.empty() ? "" : in_quotes(from) + " ") +
                        "to replace with " + in_quotes(to) + ": correct --network");
    return ok();
  }

  [[nodiscard]] status check_pools() const {
    std::set<std::string> pools;
    if (plan_.next) pools.insert(root_pool_of(expand(trial_, *plan_.next).devices));
    for (const auto& v : saved_.volumes) pools.insert(request_.pools(v.pool));
    pools.erase("");
    for (const auto& pool : pools) MUSTER_TRY(wait_for_pool(ctx_, pool));
    return ok();
  }

  [[nodiscard]] volume row_for(const saved_volume& v) const {
    auto row = v.row;
    row.head.project = home_of(trial_, home_, "storage.volumes");
    row.pool = trial_.find(table::storage_pool, {}, request_.pools(v.pool)).value_or(object_id{});
    row.owner = ctx_.server().self();
    row.uuid = node::make_uuid({0});
    if (!v.origin.empty()) row.config[restored_from_key] = v.origin;
    return row;
  }

  /// Ignores the record of a lost volume, which the restored volume replaces.
  [[nodiscard]] std::optional<volume> volume_with_same_name(const volume& row) const {
    auto there = state::find_volume(trial_, row.head.project, state::pool_name(trial_, row),
                                    row.owner, row.name);
    return there && !has_lost_files(trial_, *there) ? there : std::nullopt;
  }

  status add_volume(const saved_volume& v, volume row) {
    if (saved_.it && plan_.next) replace_kept_map(row.config, saved_.it->uuid, plan_.next->uuid);
    const auto pool = state::pool_name(trial_, row);
    plan_.volumes.push_back({v, row, pool});
    plan_.actions.push_back("restore volume " + pool + "/" + row.name);
    needed_[pool] += v.bytes;
    if (const auto lost = state::find_volume(trial_, row.head.project, pool, row.owner, row.name);
        lost && has_lost_files(trial_, *lost))
      trial_.erase(key_of(*lost));
    return dry_run_create("volume " + in_quotes(row.name), row);
  }

  status plan_single_volume(const saved_volume& v) {
    auto row = row_for(v);
    if (!request_.name.empty()) row.name = request_.name;
    if (!is_copy_) row.head.created_ms = creation_of_origin(v.origin);
    const auto there = volume_with_same_name(row);
    if (!there) return add_volume(v, row);
    plan_.is_complete = is_repeat_ && there->head.created_ms == row.head.created_ms;
    if (plan_.is_complete) return ok();
    return fail(errc::conflict,
                "a volume named " + in_quotes(row.name) +
                    " already exists: restore the backup under another name with --as NAME");
  }

  /// Returns the existing volume that corresponds to the saved volume `v`, preferably on this
  /// member, or nothing if the volume is gone.
  [[nodiscard]] std::optional<volume> survivor_of(const saved_volume& v, const volume& row) const {
    if (v.origin.empty()) {
      // Backups of earlier releases identify the volume only by its name.
      auto there = volume_with_same_name(row);
      const bool may_be_it = there && (there->head.created_ms <= request_.time_ms ||
                                       request_.is_one_of_many || plan_.has_record);
      return may_be_it ? there : std::nullopt;
    }
    std::optional<volume> found;
    for (const auto& one : volumes_of_origin(*state_, v.origin, plan_.in.name, v.row.name))
      if (one.head.project == row.head.project &&
          (one.owner == row.owner || volume_origin(one) == v.origin))
        found = one;
    return found;
  }

  void attach(const saved_volume& v, const volume& row) {
    const auto current = expand(trial_, *plan_.next).devices;
    for (const auto& [name, original] : devices_) {
      const auto source = value_in(original, "source");
      if (value_in(original, "pool") != v.pool || source.substr(0, source.find('/')) != v.row.name)
        continue;
      auto device = original;
      device["pool"] = state::pool_name(trial_, row);
      device["source"] = row.name + source.substr(v.row.name.size());
      if (!current.contains(name) || current.at(name) != device) plan_.next->devices[name] = device;
    }
  }

  status plan_attached_volume(const saved_volume& v) {
    auto row = row_for(v);
    // A copy is never attached to the volume of its original instance. A copy in another project
    // cannot reach that volume anyway.
    const auto saved_home = saved_.contained().front().shown;
    const bool is_at_home = saved_home.starts_with(project_name(trial_, row.head.project) + "/");
    const bool keeps_origin =
        !request_.copies_volumes && !request_.is_copy && (!is_copy_ || !is_at_home);
    if (const auto kept = keeps_origin ? survivor_of(v, row) : std::nullopt) {
      if (kept->owner != row.owner)
        return fail(errc::conflict,
                    "Volume " + in_quotes(kept->name) + " still exists on " +
                        trial_.row<member>({}, {kept->owner.value}).value_or(member{}).name +
                        ". Restore the instance there with --target, or take the volume from the "
                        "backup with --copy-volumes");
      if (const auto of = active_application();
          of && !exclusive_resources_of(*state_, *of, *plan_.next).volume.empty())
        return fail(errc::conflict, "Volume " + in_quotes(kept->name) +
                                        " belongs to the application " + in_quotes(of->name) +
                                        ", which has replaced this replica. Restore a copy "
                                        "with --as NAME, or only the volume as " +
                                        v.pool + "/" + v.row.name);
      if (!state::users_that_run(*state_, *kept, {}).empty())
        plan_.remarks.push_back("volume " + kept->name + " is in use by a running instance");
      plan_.remarks.push_back(
          "volume " + kept->name +
          " already exists, and stays as it is (--copy-volumes takes it from the backup)");
      attach(v, *kept);
      return ok();
    }
    if (keeps_origin) row.head.created_ms = creation_of_origin(v.origin);
    constexpr std::size_t stem_max = 48;
    // A generated name must be unused on all members, so that commands need no --target for it.
    const auto is_used_anywhere = [&] {
      return !state::volumes_named(trial_, row.head.project, state::pool_name(trial_, row),
                                   row.name)
                  .empty();
    };
    if (keeps_origin ? volume_with_same_name(row).has_value() : is_used_anywhere()) {
      const auto generated = v.row.name.substr(0, stem_max) + "-restored";
      row.name = generated;
      for (int n = 2; is_used_anywhere(); ++n) row.name = generated + std::to_string(n);
    }
    if (keeps_origin && row.name != v.row.name)
      plan_.remarks.push_back("another volume has the name " + v.row.name +
                              " now, and is not attached");
    attach(v, row);
    return add_volume(v, row);
  }

  /// Keeps a disk dependent only if its volume comes from the backup, or depends on the instance
  /// already.
  void release_surviving_volumes() {
    const auto stays_dependent = [&](const volume& v) {
      return std::ranges::any_of(plan_.volumes,
                                 [&](const auto& one) { return one.row.uuid == v.uuid; }) ||
             (plan_.has_record && state::depends_on(*state_, v, plan_.next->head.id));
    };
    for (const auto& name : state::release_volumes(trial_, *plan_.next, stays_dependent))
      plan_.remarks.push_back("volume " + name +
                              " is attached without dependent=true, so it is not deleted with the "
                              "instance");
  }

  /// The files of the base image count towards the size of a restored container's root disk.
  void remark_on_root_size() {
    if (is_machine(*saved_.it)) return;
    const auto [name, device] = root_disk_of(expand(trial_, *plan_.next).devices);
    const auto size = units::bytes(value_in(device, "size")).value_or(0);
    if (size == 0 || saved_.root_bytes < size / 2) return;
    const auto mib = [](std::uint64_t bytes) { return std::to_string(bytes >> 20) + "MiB"; };
    plan_.remarks.push_back("the restored root disk includes the files of its image, and needs " +
                            mib(saved_.root_bytes) + " of its size of " + mib(size) +
                            (saved_.root_bytes >= size ? ", so writes will fail" : "") +
                            "; to enlarge it: incus config device " +
                            (plan_.next->devices.contains(name) ? "set " : "override ") +
                            plan_.next->name + " " + shell_word(name) + " size=" +
                            mib(size + saved_.root_bytes) + " --project " + plan_.in.name);
  }

  status plan_instance() {
    remark_on_root_size();
    release_surviving_volumes();
    const auto& next = *plan_.next;
    MUSTER_TRY(check_references(trial_, plan_.in, next));
    plan_.root = instances::container_of(trial_, next, ctx_.server().data_dir());
    needed_[plan_.root.pool] += saved_.root_bytes;
    plan_.actions.push_back(
        (plan_.has_record ? "restore the lost files of instance " : "restore instance ") +
        next.name + " into pool " + plan_.root.pool +
        (plan_.starts ? ", and start it" : ", stopped"));
    add_side_effects(trial_, next, plan_.remarks);
    if (plan_.has_record) return ok();
    MUSTER_TRY(state::check_restrictions(trial_, nullptr, next));
    return dry_run_create("instance " + in_quotes(next.name), next);
  }

  const context& ctx_;
  const caller& by_;
  const vault& vault_;
  const restore_request& request_;
  const saved_record saved_;
  const std::unique_ptr<state_view> state_;
  state::transaction trial_;
  const bool is_repeat_;
  restore_plan plan_;
  project_id home_;
  bool is_copy_ = false;
  /// The devices of the instance and its profiles, before pools and networks are replaced.
  device_map devices_;
  std::map<std::string, std::uint64_t> needed_;  ///< the bytes needed in each pool
};

}  // namespace

result<restore_plan> plan_restore(const context& ctx, const caller& by, const vault& v,
                                  const restore_request& request, saved_record saved) {
  if (!request.volume.empty()) {
    saved.it.reset();
    std::erase_if(saved.volumes,
                  [&](auto& one) { return one.pool + "/" + one.row.name != request.volume; });
    if (saved.volumes.empty())
      return fail(errc::not_found,
                  "Backup " + request.id + " does not contain volume " + request.volume);
  }
  if (!saved.it && saved.volumes.size() == 1) saved.volumes[0].origin = request.origin;
  return restore_planner(ctx, by, v, request, std::move(saved)).plan();
}

std::string uuid_of_copy(const std::string& origin, const std::string& destination) {
  return shaped_as_uuid(sha256_hex(origin + "@" + destination));
}

status check_owner_online(const context& ctx, const state_view& s, member_id owner,
                          const std::string& what) {
  if (owner == ctx.server().self() || ctx.online().contains(owner)) return ok();
  const auto name = s.row<member>({}, {owner.value}).value_or(member{}).name;
  return fail(errc::conflict,
              what + " is on " + name + ", which is offline. If " + name +
                  " is gone for good, run \"incus cluster remove --force " + name +
                  "\" and repeat this command; otherwise restore a copy with --as NAME");
}

}  // namespace muster::workflows
