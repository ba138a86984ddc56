#include "actors/state/rules/first_level.hpp"

#include "actors/state/groups.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <vector>

namespace muster::state {

namespace first_level {

namespace {

bool is_default(const object& row) { return name_of(row) == default_project; }

bool is_letter_or_digit(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

/// Checks that a profile may be deleted, as the first release did: instances of other projects are
/// ignored.
status may_erase_profile(const state_view& s, const object& row) {
  if (is_default(row)) return fail(errc::forbidden, "The \"default\" profile cannot be deleted");
  bool is_used = false;
  s.each(table::instance, head_of(row).project, [&](const object& o) {
    const auto& names = std::get<instance>(o).profiles;
    is_used = std::find(names.begin(), names.end(), name_of(row)) != names.end();
    return !is_used;
  });
  return is_used ? status(fail(errc::bad_request, "Profile is currently in use")) : ok();
}

/// Checks that a project is empty, in the same way as muster's first release did. If the project
/// has its own profiles, only those profiles count, because the member that received the request
/// has already checked for instances and images.
status may_erase_project(const state_view& s, const object& row) {
  if (is_default(row)) return fail(errc::forbidden, "The 'default' project cannot be deleted");
  bool is_empty = true;
  for (const auto where : {table::instance, table::image, table::profile})
    s.each(where, project_id{head_of(row).id.value}, [&](const object& o) {
      is_empty = where == table::profile && is_default(o);
      return is_empty;
    });
  return is_empty ? ok() : status(fail(errc::bad_request, "Only empty projects can be removed"));
}

status may_rename_project(const state_view&, const object& row, std::string_view) {
  if (is_default(row)) return fail(errc::forbidden, "The 'default' project cannot be renamed");
  return ok();
}

status may_rename_member(const state_view&, const object&, std::string_view name) {
  return was_valid_name(name) ? ok()
                              : status(fail(errc::bad_request, "Invalid name of a cluster member"));
}

/// Checks the renaming of a cluster group as the first release did, which differed only in how it
/// validated the name.
status may_rename_group_at_first_level(const state_view& s, const object& row,
                                       std::string_view name) {
  return may_rename_group(s, row, was_valid_name(name) ? "valid" : "");
}

status may_create_instance(const state_view& s, const object& row) {
  const auto& i = std::get<instance>(row);
  if (!is_valid_instance_name(i.name)) return fail(errc::bad_request, "Invalid instance name");
  MUSTER_TRY(check_first_letter(s, i.name));
  const auto owner = s.row<member>({}, {i.owner.value});
  if (!owner) return fail(errc::not_found, "Cluster member not found");
  if (owner->state != member_state::created)
    return fail(errc::forbidden, "Cluster member is evacuated");
  return ok();
}

/// Copies the fields that the server manages from the old instance record to its update. The time
/// of the last use is not copied, because muster's first release took that time from the update.
void keep_instance(const object& old, object& next) {
  const auto used = std::get<instance>(next).last_used_ms;
  rules_of(table::instance).keep(old, next);
  std::get<instance>(next).last_used_ms = used;
}

status may_create_pool_or_network(const state_view&, const object& row) {
  const bool is_pool = std::holds_alternative<storage_pool>(row);
  const std::string name(name_of(row));
  if (!was_valid_name(name) || name == "none")
    return fail(errc::bad_request, std::string("Invalid ") +
                                       (is_pool ? "storage pool" : "network") + " name \"" + name +
                                       "\"");
  if (!is_pool && name.size() > 15)
    return fail(errc::bad_request, "Network name must be at most 15 characters long");
  return ok();
}

/// Returns whether any device of an instance or a profile has `name` as the value of `key`.
bool is_named_by_devices(const state_view& s, const std::string& key, std::string_view name) {
  bool found = false;
  const auto look = [&](const device_map& devices) {
    found = std::any_of(devices.begin(), devices.end(), [&](const auto& device) {
      const auto at = device.second.find(key);
      return at != device.second.end() && at->second == name;
    });
    return !found;
  };
  s.each(table::instance, std::nullopt,
         [&](const object& o) { return look(std::get<instance>(o).devices); });
  if (!found)
    s.each(table::profile, std::nullopt,
           [&](const object& o) { return look(std::get<profile>(o).devices); });
  return found;
}

status may_erase_pool(const state_view& s, const object& row) {
  if (is_named_by_devices(s, "pool", name_of(row)))
    return fail(errc::bad_request, "The storage pool is currently in use");
  return ok();
}

status may_erase_network(const state_view& s, const object& row) {
  if (is_named_by_devices(s, "network", name_of(row)))
    return fail(errc::bad_request, "The network is currently in use");
  return ok();
}

table_rules make_rules(table where) {
  auto r = rules_of(where);
  r.check_name = nullptr;
  switch (where) {
    case table::profile:
      r.may_erase = may_erase_profile;
      break;
    case table::project:
      r.may_erase = may_erase_project;
      r.may_rename = may_rename_project;
      r.may_replace = nullptr;
      break;
    case table::member:
      r.may_rename = may_rename_member;
      break;
    case table::cluster_group:
      r.may_rename = may_rename_group_at_first_level;
      break;
    case table::instance:
      r.may_create = may_create_instance;
      r.may_rename = nullptr;
      r.keep = keep_instance;
      break;
    case table::storage_pool:
      r.may_create = may_create_pool_or_network;
      r.may_erase = may_erase_pool;
      break;
    case table::network:
      r.may_create = may_create_pool_or_network;
      r.may_erase = may_erase_network;
      break;
    default:
      break;
  }
  return r;
}

}  // namespace

}  // namespace first_level

const table_rules& rules_at(std::uint32_t level, table where) {
  static const auto first = [] {
    std::vector<table_rules> all;
    for (unsigned t = 0; t <= static_cast<unsigned>(table::last); ++t)
      all.push_back(first_level::make_rules(static_cast<table>(t)));
    return all;
  }();
  return !supports(level, feature::validated_records) ? first[static_cast<std::size_t>(where)]
                                                      : rules_of(where);
}

bool was_valid_name(std::string_view name) {
  using first_level::is_letter_or_digit;
  return !name.empty() && name.size() <= limits::name_bytes_max &&
         is_letter_or_digit(name.front()) && is_letter_or_digit(name.back()) &&
         name.find_first_of("$?&+\"'`*/ \t\r\n") == std::string_view::npos;
}

}  // namespace muster::state
