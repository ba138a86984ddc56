#include "actors/host/limits/mount_policy.hpp"

#include "actors/host/limits/syscall_policy.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <unistd.h>

namespace muster::instances {

namespace {

std::string mount_key(const char* suffix) {
  return std::string("security.syscalls.intercept.mount") + suffix;
}

std::string mount_policy_file(const container& c) {
  return container_directory(c.data_dir, c.id) + "/mount-policy";
}

bool is_file_system_name(const std::string& name) {
  return !name.empty() &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._-") == name.npos;
}

}  // namespace

result<mount_policy> mount_policy_of(const string_map& config) {
  const auto items = [&](const char* suffix) {
    const auto text = value_in(config, mount_key(suffix));
    return units::flag(text) == false
               ? std::vector<std::string>{}
               : units::words(text);  // earlier releases accepted only "false"
  };
  mount_policy policy{items(".allowed"), {}, units::is_true(value_in(config, mount_key(".shift")))};
  if (!std::ranges::all_of(policy.allowed, is_file_system_name))
    return fail(errc::bad_request,
                mount_key(".allowed") + " must list file systems, such as ext4,btrfs");
  for (const auto& item : items(".fuse")) {
    const auto type = item.substr(0, item.find('='));
    if (!is_file_system_name(type) || item.size() <= type.size() + 1)
      return fail(
          errc::bad_request,
          mount_key(".fuse") + " must list file systems with their programs, such as ext4=fuse2fs");
    if (std::ranges::count(policy.allowed, type) != 0)
      return fail(errc::bad_request, "The file system " + in_quotes(type) + " cannot be in both " +
                                         mount_key(".allowed") + " and .fuse");
    policy.fuse_programs[type] = item.substr(type.size() + 1);
  }
  return policy;
}

status store_mount_policy(const container& c, bool is_starting) {
  const bool is_on = units::is_true(value_in(c.config, mount_key("")));
  if (is_starting) ::unlink(mount_policy_file(c).c_str());
  const auto before = storage::read_file(mount_policy_file(c));
  if (is_starting ? !is_on : !before) return ok();
  const auto valid = syscall_policy_of(c.config, {});
  json_writer w;
  w.begin_object();
  for (const char* suffix : {".allowed", ".fuse", ".shift"})
    if (is_on && valid) w.field(mount_key(suffix), value_in(c.config, mount_key(suffix)));
  const auto text = w.end_object().take();
  const auto written =
      before && *before == text ? ok() : storage::write_passing_file(mount_policy_file(c), text);
  return valid ? written : status(valid.error());
}

result<mount_policy> load_mount_policy(const container& c) {
  const auto text = storage::read_file(mount_policy_file(c));
  const auto keys = text ? json_object::parse(*text) : text.error();
  return keys ? mount_policy_of(keys->texts().value_or(string_map{})) : keys.error();
}

}  // namespace muster::instances
