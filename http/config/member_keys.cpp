#include "http/config/member_keys.hpp"

#include "actors/host/qemu/cpu_baseline.hpp"
#include "schemas/basic/limits.hpp"

namespace muster::http {

namespace {

bool is_scheduling(std::string_view v) { return v == "all" || v == "group" || v == "manual"; }

failure bad(std::string text) { return fail(errc::bad_request, std::move(text)); }

}  // namespace

const std::vector<config_key>& member_keys() {
  using namespace key_columns;
  static const std::vector<config_key> all{
      {"scheduler.instance",
       {"string", is_scheduling},
       acts,
       harmless,
       denied,
       "Which new instances the member accepts: all; group: those that target one of its groups; "
       "manual: those that target the member",
       "all"},
      {"user.", values::any, acts, secret, denied, "Free-form user keys"}};
  return all;
}

const std::vector<config_key>& group_keys() {
  using namespace key_columns;
  static const std::vector<config_key> all{
      {"instances.vm.cpu.", values::any, start, harmless, denied,
       "CPU of the group's virtual machines that have migration.stateful. x86_64.baseline: a model "
       "of QEMU; x86_64.flags: a list such as avx2,-pcid, or auto. Unset: computed from the "
       "members"},
      {"user.", values::any, acts, secret, denied, "Free-form user keys"}};
  return all;
}

status check_member_key(const std::string& key, const std::string& value) {
  if (value.size() > limits::config_value_bytes_max)
    return bad("The value of " + key + " is longer than " +
               std::to_string(limits::config_value_bytes_max) + " bytes");
  const auto* known = find_key(member_keys(), key);
  if (!known) return bad("Invalid cluster configuration key \"" + key + "\"");
  if (value.empty() || known->takes.is_valid(value)) return ok();
  return bad("Invalid cluster configuration \"" + key + "\" value: use all, group or manual");
}

status check_group_key(const std::string& key, const std::string& value) {
  if (value.size() > limits::config_value_bytes_max)
    return bad("The value of " + key + " is longer than " +
               std::to_string(limits::config_value_bytes_max) + " bytes");
  const auto* known = find_key(group_keys(), key);
  const bool is_whole =
      key.starts_with("user.") || key.ends_with(".baseline") || key.ends_with(".flags");
  if (known && is_whole && !value.empty() && !key.starts_with("user.") &&
      !(key.ends_with(".flags") ? instances::vms::is_cpu_flag_list(value)
                                : instances::vms::is_cpu_name(value)))
    return bad("Invalid value for " + key +
               ": use the names that `qemu-system-x86_64 -cpu help` lists");
  if (known && is_whole) return ok();
  return bad("Invalid cluster group configuration key \"" + key + "\"");
}

}  // namespace muster::http
