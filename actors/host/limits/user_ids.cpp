#include "actors/host/limits/user_ids.hpp"

#include "actors/host/limits/cgroups.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/owners/hanging_pools.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <pwd.h>
#include <sstream>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr const char* noted_name = "/ids";

/// The first range that is large enough, as files on the disk may have its ids already.
id_range granted_to(const std::string& name, const std::string& file) {
  std::ifstream in(file);
  for (std::string line; std::getline(in, line);) {
    std::istringstream fields(line);
    std::string whose;
    char colon = 0;
    id_range r;
    std::getline(fields, whose, ':');
    if (whose == name && fields >> r.base >> colon >> r.count && r.count >= usual_ids) return r;
  }
  return {};
}

/// By name, or by number.
id_range granted_in(const std::string& file, const std::string& user) {
  const auto by_name = granted_to(user, file);
  const auto* known = ::getpwnam(user.c_str());
  return by_name.count != 0 || !known ? by_name : granted_to(std::to_string(known->pw_uid), file);
}

id_range noted_in(const std::string& directory) {
  std::ifstream in(directory + noted_name);
  id_range r;
  return in >> r.base >> r.count ? r : id_range{};
}

/// An extended attribute of the link to a container's directory. It repeats the range of the last
/// start outside the pool.
constexpr const char* range_attribute = "trusted.muster.ids";

std::optional<id_range> noted_on_link(const std::string& link) {
  id_range r;
  const auto size = ::lgetxattr(link.c_str(), range_attribute, &r, sizeof r);
  return size == sizeof r ? std::optional(r) : std::nullopt;
}

/// Succeeds without a note where links cannot have attributes.
status note_on_link(const std::string& link, const id_range& r) {
  std::error_code none;
  if (!std::filesystem::is_symlink(link, none) || noted_on_link(link) == r ||
      ::lsetxattr(link.c_str(), range_attribute, &r, sizeof r, 0) == 0)
    return ok();
  const int error = errno;
  if (!noted_on_link(link) || ::lremovexattr(link.c_str(), range_attribute) == 0) return ok();
  return fail(errc::refused,
              "Failed to record the ID range on " + link + ": " + std::strerror(error));
}

/// Returns false for an instance that is stopped, or runs with the host's or the shared IDs. A
/// container that is rebooting has cgroups without processes.
bool may_use_own_range(const container_cgroups& groups) {
  const auto shared = granted_range("root");
  const auto processes = groups.processes();
  const auto has_own = [&](pid_t pid) {
    const auto used = ids_inside(pid);
    return used.count != 0 && (!shared || used.base != shared->base);
  };
  return processes.empty() ? groups.exists() : std::ranges::any_of(processes, has_own);
}

/// Prefers the note on the link, which an earlier release has not written. A stopped container
/// whose pool cannot be read counts as having no range: if its range is taken, its next start
/// chooses another. @errors errc::refused: the range of a running container is unknown
result<id_range> noted_for(const std::string& data_dir, object_id id,
                           const std::vector<std::string>& hanging) {
  const auto directory = container_directory(data_dir, id);
  if (const auto r = noted_on_link(directory)) return *r;
  const auto pool = pool_of(data_dir, id);
  if (std::error_code none; !std::filesystem::is_symlink(directory, none))
    return noted_in(directory);
  if (std::ranges::count(hanging, pool) == 0) {
    const auto note = storage::read_file(directory + noted_name);
    if (note || (note.error().code == errc::not_found && ::access(directory.c_str(), F_OK) == 0))
      return noted_in(directory);
  }
  if (!may_use_own_range(container_cgroups(data_dir, id))) return id_range{};
  return fail(errc::refused,
              "Failed to choose isolated IDs, because the storage pool \"" + pool +
                  "\" of a running container cannot be read: check its disks and the kernel log");
}

/// Of all containers but one.
result<std::vector<id_range>> noted_by_others(const std::string& data_dir, const container& but) {
  const auto above = containers_directory(data_dir);
  const auto hanging = units::list(value_in(but.config, hanging_pools_key));
  std::vector<id_range> all;
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(above, failed)) {
    const auto id = container_of_name(entry.path().filename());
    if (id == object_id{} || id == but.id) continue;  // their names lead there, too
    const auto r = noted_for(data_dir, id, hanging);
    MUSTER_TRY(r);
    if (r->count != 0) all.push_back(*r);
  }
  return all;
}

}  // namespace

result<id_range> granted_range(const std::string& user) {
  const auto uids = granted_in("/etc/subuid", user);
  const auto gids = granted_in("/etc/subgid", user);
  const id_range both{uids.base, std::min(uids.count, gids.count)};
  if (both.count >= usual_ids && uids.base == gids.base) return both;
  return fail(
      errc::refused,
      "no subordinate user IDs are allocated for unprivileged containers: add the line \"" + user +
          ":1000000:1000000000\" to /etc/subuid and /etc/subgid, or set security.privileged=true");
}

result<id_range> file_ids_of(const container& c) {
  if (::geteuid() != 0) return id_range{::geteuid(), 1};
  if (units::is_true(value_in(c.config, "security.privileged"))) return id_range{};
  return granted_range("root");
}

id_range ids_on_disk(const std::string& tree) {
  struct stat s{};
  const auto shared = granted_range("root");
  return ::stat(tree.c_str(), &s) == 0 ? range_on_disk(s.st_uid, shared ? *shared : id_range{})
                                       : id_range{};
}

container with_hanging_pools(container c) {
  c.config.erase(hanging_pools_key);
  if (!own_range_in(c.config)) return c;
  for (const auto& pool : storage::hanging_pools(c.data_dir))
    c.config[hanging_pools_key] += pool + ",";
  return c;
}

result<id_range> take_ids(const container& c) {
  auto shared = file_ids_of(c);
  const auto directory = container_directory(c.data_dir, c.id);
  const auto wish = own_range_in(c.config);
  if (!shared || ::geteuid() != 0) return shared;
  if (!wish || shared->count == 0) {
    ::unlink((directory + noted_name).c_str());
    MUSTER_TRY(note_on_link(directory, {}));
    return shared;
  }
  const auto above = containers_directory(c.data_dir);
  const storage::descriptor one_at_a_time(
      ::open(above.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (one_at_a_time.fd < 0 || ::flock(one_at_a_time.fd, LOCK_EX) != 0)
    return fail(errc::refused, "cannot lock " + above + ": " + std::strerror(errno));
  const auto before = noted_in(directory);
  const auto taken = noted_by_others(c.data_dir, c);
  MUSTER_TRY(taken);
  auto own = choose_range(*wish, *shared, before, *taken);
  if (own) MUSTER_TRY(note_on_link(directory, *own));
  if (!own || *own == before) return own;
  std::ofstream note(directory + noted_name);
  note << own->base << " " << own->count << "\n";
  note.flush();
  if (note.good()) return own;
  return fail(errc::refused,
              "cannot write " + directory + noted_name + ": " + std::strerror(errno));
}

id_range ids_inside(pid_t init) {
  std::ifstream map("/proc/" + std::to_string(init) + "/uid_map");
  unsigned inside = 0;
  id_range r;
  if (map >> inside >> r.base >> r.count && r.base != 0) return r;
  return {};
}

status avoid_ids_of(const std::string& other_data_dir, const container& c) {
  if (!own_range_in(c.config)) return ok();
  auto placeholder = c.id;
  auto real = c;
  real.data_dir = other_data_dir;
  const auto taken = noted_by_others(other_data_dir, with_hanging_pools(std::move(real)));
  MUSTER_TRY(taken);
  for (const auto& range : *taken) {
    ++placeholder.value;
    const auto directory = container_directory(c.data_dir, placeholder);
    ::mkdir(directory.c_str(), 0700);
    if (!(std::ofstream(directory + noted_name) << range.base << " " << range.count << std::flush))
      return fail(errc::refused,
                  "cannot write " + directory + noted_name + ": " + std::strerror(errno));
  }
  return ok();
}

}  // namespace muster::instances
