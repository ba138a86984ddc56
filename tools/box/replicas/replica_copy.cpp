#include "tools/box/replicas/replica_copy.hpp"

#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/replicas/mirrors.hpp"

#include <sys/stat.h>

namespace muster::instances {

status copy_replica(const std::string& store, const std::string& to,
                    const std::function<void()>& report) {
  const auto alone = container_lock::take(store);
  MUSTER_TRY(alone);
  MUSTER_TRY(finish_journal(store));
  const auto note = load_sync_manifest(store, manifest_name);
  if (!note) return fail(errc::not_found, "the instance has no complete replica");
  // The subdirectories of the replica to copy: first the instance's, then one for each volume.
  std::vector<std::string> parts;
  for (const auto& chain : chains_of(*note))
    if (note->mark.empty()) parts.push_back(chain.last);
  for (const auto& part : mirror_parts(*note))
    if (!note->mark.empty() && !part.is_snapshot) parts.push_back(part.name);
  for (std::size_t n = 0; n < parts.size(); ++n) {
    const auto from = store + "/" + parts[n];
    const auto copy = to + "/" + std::to_string(n == 0 ? 0 : note->volumes[n - 1].id);
    if (auto cloned = storage::try_clone(from, copy)) {
      if (!*cloned) return *cloned;
      continue;
    }
    ::mkdir(copy.c_str(), 0711);
    MUSTER_TRY(copy_tree(from + "/files", copy + "/files", report));
  }
  MUSTER_TRY(storage::write_passing_file(to + mirror_mark_name, mirror_mark(store)));
  return storage::write_passing_file(to + manifest_name, text_of(*note));
}

}  // namespace muster::instances
