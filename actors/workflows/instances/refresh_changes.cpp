#include "actors/workflows/instances/refresh_changes.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/replicas/stored_replicas.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"

#include <sys/mman.h>

namespace muster::workflows {

namespace {

struct own_files {
  std::string directory;
  std::string tree;
  instances::layout how;
};

result<own_files> find_own_files(const context& ctx, const instance& i) {
  if (::geteuid() != 0)
    return fail(errc::refused, "an incremental refresh needs a member that runs as root");
  const auto box = instances::container_of(*ctx.server().local_view(), i, ctx.server().data_dir());
  MUSTER_TRY(ctx.drivers().store->check_pool(instances::pool_of(box.data_dir, box.id)));
  const auto directory = instances::container_directory(box.data_dir, box.id);
  const auto who = instances::load_container_identity(directory);
  MUSTER_TRY(who);
  MUSTER_TRY(instances::check_container_identity(*who, box));
  return own_files{directory, instances::tree_name(box, who->how), who->how};
}

}  // namespace

status send_refresh(const context& ctx, const caller& by, const outgoing_transfer& files) {
  const auto own = find_own_files(ctx, files.of);
  if (!own || ::access((own->directory + "/" + own->tree).c_str(), F_OK) != 0)
    return send_instance_directories(ctx, by, files);
  const auto list = ctx.peers().call(by, files.to, calls::begin_refresh{*files.refresh});
  const storage::descriptor kept(::memfd_create("list", MFD_CLOEXEC));
  if (list && storage::write_all(kept.fd, list->data)) {
    auto changes = files;
    changes.list = "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(kept.fd);

    if (auto sent = send_instance_directories(ctx, by, changes);
        sent || sent.error().code != errc::refused)
      return sent;
  }
  return send_instance_directories(ctx, by, files);
}

result<std::string> list_for_refresh(const context& ctx, const instance& i, const instance& from,
                                     const std::string& own_tree, bool with_snapshots) {
  const auto own = find_own_files(ctx, i);
  MUSTER_TRY(own);
  const auto s = ctx.server().local_view();
  box::offer_trees request{own->directory, {{own->tree, own_tree}}};
  if (with_snapshots)
    for (const auto& one : s->all<instance_snapshot>(within(from))) {
      const auto same = s->by_name<instance_snapshot>(within(i), one.name);
      request.trees.emplace_back(same ? instances::snapshot_tree(*same) : own->tree,
                                 instances::snapshot_tree(one));
    }
  return replicas::list_by_helper(request);
}

status receive_refresh_changes(const context& ctx, const instance& i, instances::layout how,
                               const part_source& read) {
  const auto own = find_own_files(ctx, i);
  MUSTER_TRY(own);
  if (own->how != how) return instances::different_layouts();
  return box::run_from(box::receive_tree_changes{own->directory}, std::chrono::minutes(2), read);
}

}  // namespace muster::workflows
