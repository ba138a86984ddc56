#include "actors/state/restrictions/restrictions.hpp"

#include "actors/state/instance_references.hpp"
#include "actors/state/network_users.hpp"
#include "actors/state/restrictions/counted_objects.hpp"
#include "actors/state/restrictions/image_usage.hpp"
#include "actors/state/restrictions/principal.hpp"
#include "actors/state/restrictions/quotas.hpp"
#include "actors/state/restrictions/redaction.hpp"
#include "actors/state/restrictions/refusals.hpp"
#include "actors/state/rules.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::state {

namespace {

failure bad(std::string text) { return fail(errc::bad_request, std::move(text)); }

/// The server waits for it before it goes down.
constexpr const char* shutdown_timeout_key = "boot.host_shutdown_timeout";

std::uint32_t level_of(const state_view& s) { return s.cluster_level(); }

/// What it is until the change.
expanded before_change(const state_view& s, const project& p, const member_of_project& i) {
  const project_id where{p.head.id.value};
  if (const auto row = i.is_profile ? s.row<profile>(where, i.id) : std::nullopt)
    return {row->config, row->devices};
  const auto row = i.is_profile ? std::nullopt : s.row<instance>(where, i.id);
  return row ? expand(s, *row) : expanded{};
}

/// What was so before the change and was no more allowed then is not what the change brings.
status check_member(const state_view& s, const project& p, const member_of_project& i) {
  const auto level = level_of(s);
  const auto of = (i.is_profile ? " on profile " : " on instance ") + in_quotes(i.name) +
                  " of project " + in_quotes(p.name) + ": ";
  const auto then = s.row<project>({}, p.head.id);
  std::optional<expanded> seen;
  const auto was = [&]() -> const expanded& {
    if (seen) return *seen;
    const bool counts = level >= levels::third && then && is_restricted(*then);
    seen = counts ? before_change(s, p, i) : expanded{};
    return *seen;
  };
  for (const auto& [key, value] : i.is.config) {
    const auto why = refused_key(p, i, key, value, level);
    if (why.empty() ||
        (value_in(was().config, key) == value && !refused_key(*then, i, key, value, level).empty()))
      continue;
    return bad("Invalid value " + in_quotes(value) + " for config " + in_quotes(key) + of + why);
  }
  if (i.is_machine && restriction(p, "restricted.virtual-machines.nesting", "") == "block" &&
      units::flag(value_in(i.is.config, "security.nesting")) != false)
    return bad("Invalid configuration" + of +
               "Nested virtualization is forbidden: set security.nesting=false");
  for (const auto& [name, device] : i.is.devices) {
    const auto why = refused_device(s, p, device, level);
    if (why.empty()) continue;
    const auto before = was().devices.find(name);
    if (before != was().devices.end() && before->second == device &&
        !refused_device(s, *then, device, level).empty())
      continue;
    return bad("Invalid device " + in_quotes(name) + of + why);
  }
  return ok();
}

constexpr std::string_view of_pool = "limits.disk.pool.";

/// The device of the root disk.
string_map root_of(const device_map& devices) {
  for (const auto& [name, device] : devices)
    if (value_in(device, "type") == "disk" && value_in(device, "path") == "/") return device;
  return {};
}

/// Values that are bytes.
bool is_bytes(const std::string& limit) {
  return limit == "limits.memory" || limit.starts_with("limits.disk");
}

std::optional<std::uint64_t> number_in(const std::string& text, const std::string& limit) {
  if (limit == "limits.cpu" && text.find('=') != text.npos) return units::cpu_count(text);
  return is_bytes(limit) ? units::bytes(text) : units::number(text);
}

result<std::uint64_t> amount(const project& p, const member_of_project& i,
                             const std::string& limit) {
  if (i.is_machine && limit == "limits.processes") return std::uint64_t{0};
  const auto where = "Instance " + in_quotes(i.name) + " in project " + in_quotes(p.name);
  std::string text;
  if (limit.starts_with("limits.disk")) {
    const auto root = root_of(i.is.devices);
    if (limit.starts_with(of_pool) && value_in(root, "pool") != limit.substr(of_pool.size()))
      return std::uint64_t{0};
    text = value_in(root, "size");
    if (text.empty())
      return bad(where + " has no \"size\" of its root disk, which " + limit + " needs");
  } else {
    text = value_in(i.is.config, limit);
  }
  if (text.empty())
    return bad(where + " has no " + in_quotes(limit) + " config, either directly or via a profile");
  const auto n = number_in(text, limit);
  if (!n || (i.is_machine && *n == 0))  // it would get what is usual
    return bad(where + " has a " + in_quotes(limit) + " that cannot be added up: " + text);
  return *n;
}

/// Of the project's custom volumes.
result<std::uint64_t> volume_bytes(const project& p, const std::vector<volume_of_project>& volumes,
                                   const std::string& limit) {
  std::uint64_t total = 0;
  for (const auto& v : volumes) {
    if (limit != "limits.disk" && limit != std::string(of_pool) + v.pool) continue;
    const auto size = units::bytes(v.size);
    if (!size)
      return bad("Custom volume " + v.name + " in project " + p.name + " has no 'size' config set");
    if (__builtin_add_overflow(total, *size, &total))
      return bad("The sum of " + limit + " overflows");
  }
  return total;
}

result<std::uint64_t> sum(const project& p, const std::vector<member_of_project>& all,
                          const std::vector<volume_of_project>& volumes, const std::string& limit) {
  auto of_volumes = volume_bytes(p, volumes, limit);
  if (!of_volumes) return of_volumes;
  std::uint64_t total = *of_volumes;
  for (const auto& i : all) {
    const auto n = amount(p, i, limit);
    if (!n) return n.error();
    if (__builtin_add_overflow(total, *n, &total)) return bad("The sum of " + limit + " overflows");
  }
  return total;
}

status check_counts(const project& p, const std::vector<member_of_project>& all, bool is_project) {
  const auto machines = static_cast<std::size_t>(
      std::count_if(all.begin(), all.end(), [](const auto& i) { return i.is_machine; }));
  const std::tuple<std::string, std::string, std::size_t> counts[]{
      {"limits.instances", "", all.size()},
      {"limits.containers", "container", all.size() - machines},
      {"limits.virtual-machines", machine_type, machines}};
  for (const auto& [limit, type, count] : counts) {
    const auto most = units::number(value_in(p.config, limit));
    if (!most || count <= *most) continue;
    if (is_project)
      return bad(in_quotes(limit) + " is too low: there currently are " + std::to_string(count) +
                 (type.empty() ? " total instances" : " instances of type " + type) +
                 " in project " + p.name);
    return bad("Reached maximum number of instances " +
               (type.empty() ? "" : "of type " + in_quotes(type) + " ") + "in project " +
               in_quotes(p.name));
  }
  return ok();
}

/// Whether a limit of this name is a sum.
bool is_sum(const std::string& limit) {
  return limit.starts_with(of_pool) ||
         std::find(summed_limits.begin(), summed_limits.end(), limit) != summed_limits.end();
}

status check_sums(const project& p, const std::vector<member_of_project>& all,
                  const std::vector<volume_of_project>& volumes) {
  for (auto at = p.config.lower_bound("limits."); at != p.config.end(); ++at) {
    const auto& [limit, text] = *at;
    if (!limit.starts_with("limits.")) break;
    if (!is_sum(limit) || text.empty()) continue;
    const auto total = sum(p, all, volumes, limit);
    if (!total) return total.error();
    if (const auto most = number_in(text, limit); most && *total > *most)
      return bad("Reached maximum aggregate value " + in_quotes(text) + " for " + in_quotes(limit) +
                 " in project " + in_quotes(p.name));
  }
  return ok();
}

bool has_limits(const project& p) {
  const auto at = p.config.lower_bound("limits.");
  return at != p.config.end() && at->first.starts_with("limits.");
}

/// Whether two profiles are alike in all that is restricted or counted. Most changes are.
bool is_same(const profile& a, const profile& b) {
  const auto has_all = [](const string_map& has, const string_map& of) {
    return std::all_of(of.begin(), of.end(), [&](const auto& item) {
      const auto at = has.find(item.first);
      return item.first.starts_with("user.") || (at != has.end() && at->second == item.second);
    });
  };
  return a.devices == b.devices && has_all(a.config, b.config) && has_all(b.config, a.config);
}

/// The project's instances, with the changed row in its place.
std::vector<member_of_project> members_of(const state_view& s, project_id where,
                                          const object& next) {
  std::vector<member_of_project> all;
  const auto* changed = std::get_if<instance>(&next);
  const auto* under = std::get_if<profile>(&next);
  s.each(table::instance, where, [&](const object& o) {
    const auto& row = std::get<instance>(o);
    if (!changed || changed->head.id != row.head.id)
      all.push_back({row.head.id, row.name, expand(s, row, under), false, is_machine(row)});
    return true;
  });
  if (changed)
    all.push_back(
        {changed->head.id, changed->name, expand(s, *changed), false, is_machine(*changed)});
  return all;
}

std::vector<volume_of_project> volumes_of(const state_view& s, project_id where,
                                          const object& next) {
  std::vector<volume_of_project> all;
  const auto add = [&](const volume& v) {
    all.push_back({v.name, pool_name(s, v), value_in(v.config, "size")});
  };
  const auto* changed = std::get_if<volume>(&next);
  s.each(table::volume, where, [&](const object& o) {
    if (!changed || changed->head.id != head_of(o).id) add(std::get<volume>(o));
    return true;
  });
  if (changed) add(*changed);
  return all;
}

/// The project's own profile that a change is about. Those that are there when it gets other
/// restrictions stay as they are.
std::vector<member_of_project> profile_in(const state_view& s, const project& p,
                                          const object& next) {
  const auto* one = std::get_if<profile>(&next);
  if (!one || one->head.project.value != p.head.id.value || level_of(s) < levels::fourth) return {};
  return {{one->head.id, one->name, {one->config, one->devices}, true}};
}

/// Checks `limits.disk` with the project's images. A project that exceeds the limit may make every
/// change that does not increase its usage.
/// @param disk_bytes of the root disks and volumes after the change
status check_disk_with_images(const state_view& s, const project& p, const object& next,
                              std::uint64_t disk_bytes) {
  const auto limit = value_in(p.config, "limits.disk");
  const auto images = counted_image_bytes(s, p, &next);
  if (images == 0 || disk_bytes + images <= units::bytes(limit).value_or(UINT64_MAX)) return ok();
  if (const auto before = used_of(s, p, "limits.disk"); before && disk_bytes + images <= *before)
    return ok();
  return bad("Reached maximum aggregate value " + in_quotes(limit) +
             " for \"limits.disk\" in project " + in_quotes(p.name) + ": its images would take " +
             std::to_string(images >> 10) + " KiB unpacked, and its disks " +
             std::to_string(disk_bytes >> 10) +
             " KiB. Delete images and their instances, or ask for a higher limit");
}

status check_project(const state_view& s, const project& p, const object& next) {
  const bool counts = has_limits(p);
  if (!counts && !is_restricted(p)) return ok();
  const auto* one = std::get_if<instance>(&next);
  const auto all = counts || !one
                       ? members_of(s, project_id{p.head.id.value}, next)
                       : std::vector<member_of_project>{
                             {one->head.id, one->name, expand(s, *one), false, is_machine(*one)}};
  if (is_restricted(p))
    for (const auto& some : {all, profile_in(s, p, next)})
      for (const auto& i : some)
        if (auto good = check_member(s, p, i); !good) return good;
  if (!one && p.config.contains("restricted.storage-pools.access"))
    for (const auto& v : volumes_of(s, {p.head.id.value}, next))
      if (!may_use_pool(p, v.pool))
        return bad("Storage pool " + in_quotes(v.pool) + " of volume " + in_quotes(v.name) +
                   " is not in restricted.storage-pools.access of project " + in_quotes(p.name));
  if (!counts) return ok();
  if (auto good = check_counts(p, all, std::holds_alternative<project>(next)); !good) return good;
  const project_id id{p.head.id.value};
  const auto volumes = volumes_of(s, id, next);
  if (auto added = unlimited_sizes(p, all, volumes);
      !added.empty() && level_of(s) >= levels::sixth) {
    // A size that is 0 already does not block other changes.
    for (const auto& old : unlimited_sizes(p, members_of(s, id, p), volumes_of(s, id, p)))
      added.erase(old);
    if (!added.empty()) return bad(*added.begin());
  }
  if (auto good = check_sums(p, all, volumes); !good) return good;
  if (std::holds_alternative<project>(next) || value_in(p.config, "limits.disk").empty())
    return ok();
  return check_disk_with_images(s, p, next, *sum(p, all, volumes, "limits.disk"));
}

}  // namespace

bool is_restricted(const project& p) { return units::is_true(value_in(p.config, "restricted")); }

bool may_hold_back(const project& p) {
  return !is_restricted(p) || restriction(p, "restricted.containers.lowlevel", "") == "allow";
}

bool may_use_network(const project& p, const std::string& name) {
  const auto allowed = units::list(value_in(p.config, "restricted.networks.access"));
  return !is_restricted(p) || allowed.empty() ||
         std::find(allowed.begin(), allowed.end(), name) != allowed.end();
}

bool may_use_pool(const project& p, const std::string& name) {
  const auto allowed = units::list(value_in(p.config, "restricted.storage-pools.access"));
  return !is_restricted(p) || allowed.empty() || std::ranges::count(allowed, name) != 0;
}

status check_image_server(const state_view& s, project_id in, const std::string& url) {
  const auto p = s.row<project>({}, {in.value}).value_or(project{});
  const auto allowed =
      units::list(text_rules::lower(value_in(p.config, "restricted.images.servers")));
  if (!is_restricted(p) || allowed.empty()) return ok();
  auto host = url.starts_with("https://") ? text_rules::lower(url.substr(8)) : "";
  host.resize(std::min(host.find('/'), host.size()));
  // Programs disagree on where the host of a URL with these characters begins.
  if (host.find_first_of("?#\\") != host.npos) host.clear();
  host.erase(0, host.rfind('@') + 1);
  if (host.ends_with(":443")) host.resize(host.size() - 4);
  if (!host.empty() &&
      std::ranges::count(allowed, host) + std::ranges::count(allowed, host + ":443") != 0)
    return ok();
  return fail(errc::forbidden, "Image server " + in_quotes(host) + " isn't allowed in project " +
                                   in_quotes(p.name) + ": see restricted.images.servers");
}

bool sees_network(const project& p, const std::string& name, bool is_managed) {
  const auto rule = restriction(p, "restricted.devices.nic", "managed");
  return !is_restricted(p) ||
         (rule != "block" && (is_managed || rule == "allow") && may_use_network(p, name));
}

std::optional<std::string> seen_below(const project& p, const std::string& path) {
  if (!is_restricted(p)) return "/";
  if (restriction(p, "restricted.devices.disk", "managed") != "allow") return std::nullopt;
  for (auto folder : units::list(value_in(p.config, "restricted.devices.disk.paths"))) {
    if (folder.find_first_not_of('/') == std::string::npos) return "/";
    while (folder.ends_with('/')) folder.pop_back();
    if ((path + "/").starts_with(folder + "/")) return folder;
  }
  return std::nullopt;
}

result<std::uint64_t> used_of(const state_view& s, const project& p, const std::string& limit) {
  const project_id id{p.head.id.value};
  auto all = members_of(s, id, p);
  auto volumes = volumes_of(s, id, p);
  if (value_in(p.config, limit).empty()) {  // then objects need not have a limit of their own
    std::erase_if(all, [&](const member_of_project& i) { return !amount(p, i, limit); });
    std::erase_if(volumes, [](const volume_of_project& v) { return !units::bytes(v.size); });
  }
  const auto total = sum(p, all, volumes, limit);
  return total && limit == "limits.disk" ? *total + counted_image_bytes(s, p) : total;
}

namespace {

/// Whether a project lets its objects be kept: snapshots and backups.
status check_kept(const state_view& s, project_id home, const object& next) {
  const bool is_backup = std::holds_alternative<backup>(next);
  const auto p = s.row<project>({}, {home.value});
  if (!p || !is_restricted(*p) ||
      restriction(*p, is_backup ? "restricted.backups" : "restricted.snapshots", "block") ==
          "allow")
    return ok();
  return fail(errc::forbidden, "Project " + in_quotes(p->name) + " doesn't allow for " +
                                   (is_backup ? "backup" : "snapshot") + " creation");
}

/// An image may take what instances and volumes leave of a project's room.
status check_room_for(const state_view& s, const image& next) {
  const auto p = s.row<project>({}, {next.head.project.value});
  const auto most = p ? units::bytes(value_in(p->config, "limits.disk")) : std::nullopt;
  if (!most || level_of(s) < levels::fourth) return ok();
  const auto used = used_of(s, *p, "limits.disk");
  if (!used) return ok();
  const auto disk_bytes = *used - counted_image_bytes(s, *p);
  if (counts_towards_limit(s, *p, next)) return check_disk_with_images(s, *p, next, disk_bytes);
  if (disk_bytes + next.size_bytes <= *most) return ok();
  return fail(errc::bad_request, "The image would take " + std::to_string(next.size_bytes >> 10) +
                                     " KiB, more than limits.disk of project " +
                                     in_quotes(p->name) + " leaves");
}

/// Where keys lie that not everybody may set.
const string_map* config_with_rights(const object& row) {
  if (const auto* i = std::get_if<instance>(&row)) return &i->config;
  if (const auto* p = std::get_if<profile>(&row)) return &p->config;
  return nullptr;
}

/// Decides as apply does below levels::sixth, where an unknown fingerprint is not restricted.
bool has_restricted_fingerprint(const state_view& s, const requestor& who) {
  const auto client = s.by_name<certificate>({}, who.username);
  return client && client->restricted;
}

/// A volume takes room of its member, where the project may have none.
status check_place(const state_view& s, const object* old, const volume& next) {
  if (level_of(s) < levels::third || (old && std::get<volume>(*old).owner == next.owner))
    return ok();
  const auto in = s.row<project>({}, {next.head.project.value});
  const auto on = s.row<member>({}, {next.owner.value});
  if (!in || !on || !is_restricted(*in)) return ok();
  const auto allowed = units::list(value_in(in->config, "restricted.cluster.groups"));
  if (allowed.empty() || std::any_of(allowed.begin(), allowed.end(), [&](const auto& group) {
        return std::find(on->groups.begin(), on->groups.end(), group) != on->groups.end();
      }))
    return ok();
  return fail(errc::forbidden, "Project " + in_quotes(in->name) +
                                   " may only use members of the cluster groups " +
                                   value_in(in->config, "restricted.cluster.groups") +
                                   ": name one of them as the target");
}

}  // namespace

namespace {

bool asks_for_btrfs(const object* row) {
  if (const auto* v = std::get_if<volume>(row))
    return value_in(v->config, "block.filesystem") == "btrfs";
  const auto* i = std::get_if<instance>(row);
  return i && value_in(i->config, std::string(volume_notes) + "block.filesystem") == "btrfs";
}

/// A nested subvolume escapes the quota of a btrfs volume, so only the operator may choose btrfs.
status check_file_system(const state_view& s, const object* old, const object& next) {
  if (!asks_for_btrfs(&next) || level_of(s) < levels::sixth) return ok();
  const auto pool_of = [&](const object& row) {
    const auto* v = std::get_if<volume>(&row);
    return (v ? s.row<storage_pool>({}, v->pool)
              : s.by_name<storage_pool>({},
                                        root_pool_of(expand(s, std::get<instance>(row)).devices)))
        .value_or(storage_pool{});
  };
  const auto pool = pool_of(next);
  const auto in = s.row<project>({}, {head_of(next).project.value});
  if (!in || !is_restricted(*in) || value_in(pool.config, "volume.block.filesystem") == "btrfs" ||
      (asks_for_btrfs(old) && pool_of(*old).name == pool.name))
    return ok();
  return fail(errc::bad_request,
              "A restricted project cannot choose block.filesystem=btrfs, whose quota does not "
              "cover nested subvolumes: use ext4 or xfs");
}

}  // namespace

status check_restrictions(const state_view& s, const object* old, const object& next,
                          const requestor& who) {
  if (auto good = check_file_system(s, old, next); !good) return good;
  if (const auto of = parent_of(next); of.where == table::instance || of.where == table::volume)
    return old ? ok() : check_kept(s, of.project, next);
  if (const auto* i = std::get_if<image>(&next); i && !old) return check_room_for(s, *i);
  if (const auto* p = std::get_if<project>(&next)) return check_project(s, *p, next);
  std::vector<project_id> where;
  if (const auto* i = std::get_if<instance>(&next)) where = {i->head.project};
  if (const auto* v = std::get_if<volume>(&next)) {
    if (auto good = check_place(s, old, *v); !good) return good;
    where = {v->head.project};
  }
  if (const auto* p = std::get_if<profile>(&next))
    if (!(old ? is_same(std::get<profile>(*old), *p) : is_same({}, *p)))
      where = users_of(s, p->head.project, "profiles");
  for (const auto id : where)
    if (const auto row = s.get({table::project, {}, {id.value}}))
      if (auto good = check_project(s, std::get<project>(*row), next); !good)
        return redacted_for(s, who, id, good);
  return ok();
}

status check_author(const state_view& s, const requestor& who, const object* old,
                    const object& next) {
  const auto level = level_of(s);
  const auto* before = old ? config_with_rights(*old) : nullptr;
  const auto* config = config_with_rights(next);
  for (const std::string_view key :
       {"raw.lxc", "raw.idmap", "raw.qemu", "raw.qemu.qmp.early", "raw.qemu.qmp.pre-start",
        "raw.qemu.qmp.post-start", "raw.qemu.conf", "raw.qemu.scriptlet", shutdown_timeout_key}) {
    if (key == "raw.qemu" && level < levels::fifth) continue;
    if (key.starts_with("raw.qemu.") && level < levels::sixth) continue;
    const auto wanted = config ? value_in(*config, key) : std::string{};
    if (wanted.empty() || (before && value_in(*before, key) == wanted)) continue;
    const auto in = s.row<project>({}, {head_of(next).project.value});
    if (key == shutdown_timeout_key && (level < levels::third || !in || may_hold_back(*in)))
      continue;
    if (key == "raw.idmap" && (level < levels::fourth || !in || !is_restricted(*in))) continue;
    if (key == "raw.idmap" && level >= levels::sixth && maps_only_delegated_ids(*in, wanted))
      continue;
    if (level >= levels::sixth ? is_restricted_client(s, who) : has_restricted_fingerprint(s, who))
      return fail(errc::forbidden, std::string(key) +
                                       " can only be set by an unrestricted client: this "
                                       "certificate is restricted to projects");
  }
  return ok();
}

status check_wish(const state_view& s, const requestor& who, const object* old,
                  const object& next) {
  if (level_of(s) >= levels::third)
    if (auto tied = check_instance_references(s, old, next, who); !tied) return tied;
  if (level_of(s) >= levels::sixth) {
    if (auto fits = check_quotas(s, old, next); !fits) return fits;
    if (auto may = check_nic_policy_author(s, who, old, next); !may) return may;
  }
  if (auto may = check_restrictions(s, old, next, who); !may) return may;
  return check_author(s, who, old, next);
}

status check_arriving(const state_view& s, const requestor& who, const object& old,
                      const object& next, const std::vector<object>& kept) {
  const auto level = s.only<cluster>().value_or(cluster{}).level;
  const auto home = head_of(next).project;
  const bool stays = head_of(old).id && head_of(old).project == home;
  const auto is_there = [&](const object& row) {
    return stays && s.get({table_of(row), {head_of(old).id.value}, head_of(row).id}) != nullptr;
  };
  std::set<std::string_view> names;
  for (const auto& row : kept) {
    if (std::holds_alternative<backup>(row) ? false : !names.insert(name_of(row)).second)
      return fail(errc::conflict, "There are two snapshots " + in_quotes(name_of(row)));
    if (is_there(row)) continue;
    if (auto good = check_texts(row, true, level); !good) return good;
    if (auto may = check_kept(s, home, row); !may)
      return fail(may.error().code, may.error().detail + ": leave out " + in_quotes(name_of(row)) +
                                        " and the others, or delete them first");
    const auto* snapshot = std::get_if<instance_snapshot>(&row);
    if (!snapshot) continue;
    auto was = snapshot->was;
    was.head.project = home;
    if (auto good = check_texts(was, false, level); !good) return good;
    if (auto may = check_author(s, who, nullptr, was); !may) return may;
  }
  return ok();
}

}  // namespace muster::state
