#include "storage/instances/former_files.hpp"

#include "storage/instances/arrivals.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/position_files.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/trash.hpp"

#include <algorithm>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

/// Returns the directory with that UUID, in its usual place or in the trash.
/// @param generation 0 accepts any generation
std::string find_former_directory(const std::string& place, const std::string& uuid,
                                  std::uint64_t generation, const std::string& data_dir) {
  const auto matches = [&](const std::string& directory) {
    const auto who = load_container_identity(directory);
    return who && who->instance == uuid && (generation == 0 || who->generation == generation);
  };
  if (matches(place)) return place;
  for (const auto& one : look_into_trash(data_dir))
    if (matches(one.path)) return one.path;
  return {};
}

std::string former_instance_directory(const std::string& directory, const sync_manifest& sent) {
  return find_former_directory(directory, sent.instance, sent.of.generation,
                               data_dir_above(directory));
}

std::uint64_t written_at_ms(const std::string& path) {
  struct stat about{};
  if (::lstat(path.c_str(), &about) != 0) return 0;
  return static_cast<std::uint64_t>(about.st_mtim.tv_sec * 1000 +
                                    about.st_mtim.tv_nsec / 1'000'000);
}

}  // namespace

std::map<std::string, std::string> former_sources(const std::string& store,
                                                  const std::string& directory,
                                                  const sync_manifest& sent) {
  std::map<std::string, std::string> sources;
  const auto own = former_instance_directory(directory, sent);
  for (const auto& part : mirror_parts(sent)) {
    if (part.is_volume && part.is_snapshot) continue;
    const auto former = part.is_volume
                            ? find_former_directory(volumes_directory_of(store) + "/" + part.dir,
                                                    part.dir, 0, data_dir_above(directory))
                            : own;
    if (former.empty()) continue;
    const auto from = part.is_volume ? former + "/files" : files_in(former + "/" + part.dir);
    if (::access(from.c_str(), F_OK) == 0) sources[part.name] = from;
  }
  return sources;
}

std::optional<sync_manifest> former_replica(const std::string& store, const std::string& directory,
                                            bool is_mirror) {
  auto sent = load_sync_manifest(store, sent_name);
  const auto held = load_sync_manifest(store, manifest_name);
  // On btrfs, the replica from which this member became the owner leaves its manifest behind.
  if (!sent || (held && held->of.generation >= sent->of.generation)) return std::nullopt;
  sent->received_ms = written_at_ms(store + sent_name);
  sent->is_ahead = false;
  if (!is_mirror) {
    const auto complete = complete_parts(store);
    const auto is_complete = [&](const std::string& name) { return complete.contains(name); };
    return std::ranges::all_of(parts_of(*sent), is_complete) ? std::optional(*sent) : std::nullopt;
  }
  for (auto& v : sent->volumes) v.snapshots.clear();
  if (former_sources(store, directory, *sent).size() != mirror_parts(*sent).size())
    return std::nullopt;
  // The files are as the instance's last stop has left them, and each stop writes the position.
  sent->received_ms =
      std::max(sent->received_ms,
               written_at_ms(former_instance_directory(directory, *sent) + position_link_name));
  sent->base = sent->mark = "former";
  return *sent;
}

}  // namespace muster::instances
