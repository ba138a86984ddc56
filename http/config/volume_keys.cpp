#include "http/config/volume_keys.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "storage/instances/schedule.hpp"
namespace muster::http {

namespace {

/// Validates a volume's snapshot schedule. A schedule that fires on start is refused, because
/// volumes do not start.
bool is_volume_schedule(std::string_view v) {
  return instances::is_schedule(v) && !instances::names_start(v);
}

}  // namespace

const key_table& volume_keys() {
  using namespace key_columns;
  static const key_table all{
      "storage-volume",
      "common",
      {{"initial.gid", values::count, acts, harmless, allowed,
        "Group of the volume's directory at creation", "0"},
       {"initial.mode", values::mode, acts, harmless, allowed,
        "Mode of the volume's directory at creation", "0711"},
       {"initial.uid", values::count, acts, harmless, allowed,
        "Owner of the volume's directory at creation", "0"},
       {"size", values::size, acts, harmless, allowed, "Size limit of the volume"},
       snapshots_expiry,
       snapshots_expiry_manual,
       snapshots_pattern_key({"string", values::is_snapshot_pattern}),
       {"snapshots.schedule",
        {"string", is_volume_schedule},
        acts,
        harmless,
        allowed,
        "When snapshots are taken: as in crontab(5), @daily and the like"},
       {"security.shifted", values::flag, none, harmless, allowed,
        "Whether instances with different ID maps can use the volume: they always can", "true"},
       {"user.", values::any, acts, secret, allowed, "Free-form user keys"},
       {"volatile.", values::any, acts, secret, allowed, "Internal state recorded by the server"}}};
  return all;
}

status check_volume_config(const string_map& config, const string_map& before) {
  if (auto good = text_rules::check_config(config); !good) return good;
  for (const auto& [key, value] : config) {
    if (value_in(before, key) == value) continue;
    if (key == kept_for_key)
      return fail(errc::bad_request, "The volume key \"" + key + "\" is set by the server only");
    const auto* known = find_key(volume_keys().keys, key);
    if (!known) return fail(errc::bad_request, "Invalid option for volume: \"" + key + "\"");
    if (!value.empty() && !known->takes.is_valid(value)) return bad_value(key, value);
  }
  return ok();
}

}  // namespace muster::http
