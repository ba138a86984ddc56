#include "storage/instances/replica_store.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/driver_volumes/anchors.hpp"
#include "storage/identity.hpp"
#include "storage/instances/arrivals.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/replica_claims.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr const char* ownership_file_name = "/whose";
constexpr const char* list_prefix = "/list-";
constexpr std::size_t note_bytes_max = 1U << 20;

/// Returns whether `whose`, the text of a replica store's ownership file, has this key and value.
bool ownership_file_has(const std::string& whose, const std::string& key,
                        const std::string& value) {
  return ("\n" + whose).find("\n" + key + ": " + value + "\n") != std::string::npos;
}

/// Returns the UUID of the instance from the text of an ownership file.
std::string instance_in_ownership_file(const std::string& whose) {
  constexpr std::string_view key = "\ninstance: ";
  const auto at = whose.find(key);
  if (at == std::string::npos) return {};
  return whose.substr(at + key.size(), whose.find('\n', at + 1) - at - key.size());
}

/// Returns the data directory whose pool contains the replica store.
result<std::string> data_directory_of(const std::string& store) {
  const auto pools = std::filesystem::path(store).parent_path().parent_path().parent_path();
  if (pools.string().ends_with(paths::pools)) return pools.parent_path().string();
  return fail(errc::refused, store + " is not in a storage pool of a data directory");
}

}  // namespace

std::string replicas_directory(const std::string& data_dir, const std::string& pool) {
  return paths::pool(data_dir, pool) + "/replicas";
}

std::string replica_store(const std::string& data_dir, const std::string& pool, object_id id) {
  return replicas_directory(data_dir, pool) + "/" + container_name(id);
}

std::string kept_volume_store(const std::string& store, std::uint64_t volume,
                              const sync_manifest& sync) {
  return store.substr(0, store.rfind('/')) + "/v" + std::to_string(volume) + "-" +
         std::to_string(sync.of.generation) + "-" + std::to_string(sync.number);
}

bool is_kept_volume_store(const std::string& name) { return name.starts_with('v'); }

status claim_store_like(const std::string& from, const std::string& to, std::uint64_t volume) {
  constexpr mode_t ours = 0700;
  const auto text = storage::read_file(from + ownership_file_name);
  MUSTER_TRY(text);
  const auto data_dir = data_directory_of(to);
  MUSTER_TRY(data_dir);
  const auto instance = instance_in_ownership_file(*text);
  if (has_replica_claim(*data_dir, claim_name(from, instance), volume))
    MUSTER_TRY(note_replica_claim(*data_dir, claim_name(to, instance), {}));
  if (::mkdir(to.c_str(), ours) != 0 && errno != EEXIST) return creation_failure(to);
  MUSTER_TRY(storage::write_file_durably(to + ownership_file_name, *text));
  return storage::sync_directory(std::filesystem::path(to).parent_path());
}

bool is_base_of_a_replica(const std::string& data_dir, const std::string& image) {
  std::error_code none;
  for (const auto& pool : storage::own_pools(data_dir))
    for (const auto& entry :
         std::filesystem::directory_iterator(replicas_directory(data_dir, pool), none))
      if (const auto sync = load_sync_manifest(entry.path(), manifest_name);
          sync && sync->image == image)
        return true;
  return false;
}

status claim_store(const std::string& data_dir, const std::string& store,
                   const std::string& cluster, const std::string& instance) {
  const auto text = "cluster: " + cluster + "\nlife: " + storage::lineage_id_of(data_dir) +
                    "\ninstance: " + instance + "\nnoted: true\n";
  const auto before = storage::read_file(store + ownership_file_name);
  if (before && (!ownership_file_has(*before, "cluster", cluster) ||
                 !ownership_file_has(*before, "instance", instance)))
    return fail(errc::refused, store + " holds the replica of another instance: move it away");
  MUSTER_TRY(note_replica_claim(data_dir, claim_name(store, instance), {}));
  if (before && *before == text) return ok();
  constexpr mode_t ours = 0700;
  std::error_code failed;
  std::filesystem::create_directories(store, failed);
  if (failed) return fail(errc::refused, "cannot create " + store + ": " + failed.message());
  ::chmod(std::filesystem::path(store).parent_path().c_str(), ours);
  return storage::write_file_durably(store + ownership_file_name, text);
}

bool is_own_store(const std::string& data_dir, const std::string& store,
                  const std::string& cluster) {
  const auto text = storage::read_file(store + ownership_file_name);
  return text && !is_forgotten(store) &&
         ownership_file_has(*text, "life", storage::lineage_id_of(data_dir)) &&
         (cluster.empty() || ownership_file_has(*text, "cluster", cluster)) &&
         (!ownership_file_has(*text, "noted", "true") ||  // from an earlier release
          has_replica_claim(data_dir, claim_name(store, instance_in_ownership_file(*text)), 0));
}

void prune_unused_claims(const std::string& data_dir) {
  std::set<std::string> stored;
  std::error_code none;
  for (const auto& pool : storage::own_pools(data_dir))
    for (const auto& entry :
         std::filesystem::directory_iterator(replicas_directory(data_dir, pool), none))
      if (const auto text = storage::read_file(entry.path().string() + ownership_file_name))
        stored.insert(claim_name(entry.path(), instance_in_ownership_file(*text)));
  prune_replica_claims(data_dir, stored);
}

bool is_store_without_replica(const std::string& store, const std::string& cluster) {
  const auto text = storage::read_file(store + ownership_file_name);
  const auto is_absent = [&](const char* name) {
    return ::access((store + name).c_str(), F_OK) != 0 && errno == ENOENT;
  };
  return text && ownership_file_has(*text, "cluster", cluster) &&
         std::ranges::all_of(std::array{manifest_name, promoting_manifest_name, journal_name},
                             is_absent);
}

status disclaim_store(const std::string& store) {
  auto text = storage::read_file(store + ownership_file_name);
  MUSTER_TRY(text);
  constexpr std::string_view key = "\nlife: ";
  if (const auto at = text->find(key); at != std::string::npos)
    text->insert(at + key.size(), "before-");
  return storage::write_file_durably(store + ownership_file_name, *text);
}

status empty_replicas(const std::string& data_dir, const std::string& directory) {
  std::error_code failed;
  std::vector<std::string> own;
  const auto self = storage::load_identity(data_dir + paths::identity);
  for (const auto& entry : std::filesystem::directory_iterator(directory, failed)) {
    if (!is_own_store(data_dir, entry.path()) &&
        !(self && is_store_without_replica(entry.path(), self->cluster_uuid)))
      return fail(errc::refused, entry.path().string() + " is a replica that may still be needed");
    own.push_back(entry.path());
  }
  for (const auto& store : own) {
    storage::drop_readonly_snapshots_in(store);
    storage::remove_tree(store, failed);
  }
  return ok();
}

result<sync_manifest> load_sync_manifest(const std::string& store, const char* name) {
  const auto text = storage::read_file(store + name, note_bytes_max);
  return text ? parse_sync_manifest(*text) : text.error();
}

std::string volumes_directory_of(const std::string& store) {
  return (std::filesystem::path(store).parent_path().parent_path() / "custom").string();
}

std::string uuid_after_failover(const std::string& uuid, const sync_number& sync) {
  return shaped_as_uuid(
      sha256_hex(uuid + " " + std::to_string(sync.generation) + " " + std::to_string(sync.number)));
}

string_map uuids_after_failover(const sync_manifest& note) {
  const sync_number sync{note.of.generation, note.number};
  string_map all;
  for (const auto& v : note.volumes) all[v.uuid] = uuid_after_failover(v.uuid, sync);
  for (const auto& v : note.volumes)
    for (const auto& uuid : v.snapshots) all[uuid] = uuid_after_failover(uuid, sync);
  return all;
}

std::vector<std::string> parts_in(const std::string& store) {
  std::vector<std::string> all;
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(store, failed))
    if (entry.is_directory(failed)) all.push_back(entry.path().filename());
  return all;
}

std::map<std::string, std::string> complete_parts(const std::string& store) {
  const auto sync = load_sync_manifest(store, manifest_name);
  std::map<std::string, std::string> held;
  if (sync && !sync->mark.empty()) {
    for (const auto& part : mirror_parts(*sync)) held[part.name] = sync->mark;
    return held;
  }
  const auto named = sync ? parts_of(*sync) : std::vector<std::string>{};
  for (const auto& name : parts_in(store)) {
    const auto facts = storage::inspect_subvolume(store + "/" + name);
    const bool was_made_here = facts && facts->origin == facts->uuid;
    if (facts && facts->is_readonly &&
        (was_made_here || std::find(named.begin(), named.end(), name) != named.end()))
      held[name] = facts->origin;
  }
  return held;
}

std::string mirror_mark(const std::string& store) {
  const auto mark = storage::read_file(store + mirror_mark_name);
  return mark ? *mark : std::string{};
}

std::string list_of_mirror(const std::string& store, member_id on) {
  return store + list_prefix + std::to_string(on.value);
}

void drop_lists(const std::string& store, const std::vector<member_id>& but_of) {
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(store, failed)) {
    const auto path = store + "/" + entry.path().filename().string() + ".";
    const auto is_its = [&](member_id on) {
      return path.starts_with(list_of_mirror(store, on) + ".");
    };
    if (path.starts_with(store + list_prefix) && std::none_of(but_of.begin(), but_of.end(), is_its))
      std::filesystem::remove(entry.path(), failed);
  }
}

bool is_still_in_mirror(const std::string& directory) {
  return ::access((directory + "/" + arrived_name + in_mirror_name).c_str(), F_OK) == 0;
}

}  // namespace muster::instances
