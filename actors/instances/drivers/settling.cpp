#include "actors/instances/drivers/settling.hpp"

#include "actors/instances/instances_actor.hpp"
#include "schemas/basic/fault_point.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/pool_mark.hpp"

#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view coming = ".coming";

failure cannot_move(const std::string& what, const std::string& why) {
  return fail(errc::refused, "cannot move " + what + ": " + why);
}

/// Whether these are the files of `c`, as its record is now.
bool are_its_own(const std::string& directory, const container& c) {
  const auto who = load_container_identity(directory);
  return who && who->cluster == c.cluster && who->instance == c.uuid &&
         who->generation == c.generation;
}

/// What the container has left: a link to another pool, or the folder itself.
status discard(const container& c, const std::string& old) {
  std::error_code failed;
  if (!fs::is_symlink(old, failed))
    return fs::exists(old, failed) ? move_into(c.data_dir, c.data_dir + paths::trash, old) : ok();
  const auto place = fs::read_symlink(old, failed);  // ../storage-pools/POOL/containers/iN
  const auto pool = place.parent_path().parent_path().filename().string();
  if (pool == pool_of(c.data_dir, c.id))
    return fail(errc::corrupt, old + " still links to the instance's current files");
  if (auto moved = move_to_pool_trash(c.data_dir, pool, pool_directory(c.data_dir, pool, c.id));
      !moved)
    return moved;
  fs::remove(old, failed);
  return ok();
}

/// Those of this cluster that no record is about to take.
bool is_left(const state_view& s, member_id self, object_id id, const std::string& folder) {
  const auto who = load_container_identity(folder);
  const auto rows = s.referring<instance>(by_id(table::instance, id));
  return rows.empty() || rows[0].owner != self || !who || who->instance != rows[0].uuid ||
         who->generation != rows[0].generation;
}

}  // namespace

result<std::string> begin_gathering(const container& next) {
  const auto place = pool_directory(next.data_dir, next.pool, next.id) + std::string(coming);
  if (auto cleared = move_to_pool_trash(next.data_dir, next.pool, place); !cleared)
    return cleared.error();
  std::error_code failed;
  fs::create_directories(place, failed);
  if (failed) return fail(errc::refused, "cannot create " + place + ": " + failed.message());
  ::chmod(fs::path(place).parent_path().c_str(), 0711);
  ::chmod(place.c_str(), 0700);
  return place;
}

status settle_in_pool(const container& c) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto there = pool_directory(c.data_dir, c.pool, c.id);
  const auto gathered = there + std::string(coming);
  const auto old = c.data_dir + "/." + container_name(c.id) + ".old";
  if (are_its_own(gathered, c)) {
    if (auto cleared = move_to_pool_trash(c.data_dir, c.pool, there); !cleared) return cleared;
    if (::rename(gathered.c_str(), there.c_str()) != 0)
      return cannot_move(gathered, std::strerror(errno));
    if (auto synced = storage::sync_directory(fs::path(there).parent_path()); !synced)
      return synced;
  }
  if (are_its_own(directory, c)) return discard(c, old);
  std::error_code failed;
  if (!fs::exists(fs::symlink_status(directory, failed)) || !are_its_own(there, c)) return ok();
  fault_point("pool.before_exchange");
  fs::remove(old, failed);  // a link that was never in its place
  if (::symlink(link_to_pool(c.pool, c.id).c_str(), old.c_str()) != 0 ||
      ::renameat2(AT_FDCWD, old.c_str(), AT_FDCWD, directory.c_str(), RENAME_EXCHANGE) != 0)
    return cannot_move(directory, std::strerror(errno));
  if (auto synced = storage::sync_directory(containers_directory(c.data_dir)); !synced)
    return synced;
  fault_point("pool.after_exchange");
  return discard(c, old);
}

std::vector<object_id> gatherings_in(const std::string& data_dir, const std::string& pool) {
  std::vector<object_id> all;
  std::error_code none;
  for (const auto& entry :
       fs::directory_iterator(paths::pool(data_dir, pool) + "/containers", none)) {
    const auto name = entry.path().filename().string();
    object_id id;
    std::from_chars(name.data() + 1, name.data() + name.size(), id.value);
    if (name == container_name(id) + std::string(coming)) all.push_back(id);
  }
  if (!all.empty() && !storage::is_own_pool(data_dir, pool)) all.clear();
  return all;
}

void drop_left_gathering(const instances_settings& with, const std::string& pool, object_id id) {
  const auto path =
      paths::pool(with.data_dir, pool) + "/containers/" + container_name(id) + std::string(coming);
  std::error_code none;
  const auto me =
      fs::exists(fs::symlink_status(path, none)) && with.readable() ? with.acting() : std::nullopt;
  if (!me || !is_left(*me->view, me->self, id, path)) return;
  with.log(path +
           " is moved to the trash: the move of its container to this pool was not completed");
  if (auto moved = move_to_pool_trash(with.data_dir, pool, path); !moved)
    with.log(moved.error().detail);
}

}  // namespace muster::instances
