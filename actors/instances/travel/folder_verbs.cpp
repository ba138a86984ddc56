#include "actors/instances/travel/folder_verbs.hpp"

#include "actors/instances/replicas/btrfs_sync.hpp"
#include "actors/instances/replicas/mirrors.hpp"
#include "actors/instances/replicas/replica_copy.hpp"
#include "actors/instances/replicas/sync_steps.hpp"
#include "actors/instances/trash.hpp"
#include "actors/instances/travel/foreign.hpp"
#include "actors/instances/travel/parcel.hpp"
#include "actors/instances/travel/refreshing.hpp"
#include "actors/instances/trees/copy_tree.hpp"

#include <map>

namespace muster::instances {

namespace {

using texts = std::vector<std::string>;
using teller = std::function<void()>;

struct folder_verb {
  std::size_t names_min;
  status (*run)(const texts& names, const teller& tell);
};

texts behind_first(const texts& of) { return {of.begin() + 1, of.end()}; }

/// What rsync works by, behind the folder.
helper_wish rsync_wish(const texts& of) {
  return {{},
          {{"first", of[1]}, {"attributes", of[2]}, {"deletions", of[3]}, {"compression", of[4]}},
          {},
          {of[0]}};
}

status reclaim_trash_verb(const texts& of, const teller&) {
  return reclaim_trash(of[0], of[1], std::strtoull(of[2].c_str(), nullptr, 10));
}

const std::map<std::string, folder_verb>& folder_verbs() {
  static const std::map<std::string, folder_verb> all{
      {"copy-folder",
       {2, [](const texts& of, const teller& tell) { return copy_tree(of[0], of[1], tell); }}},
      {"send-folder", {1, [](const texts& of, const teller&) { return send_folder(of[0]); }}},
      {"take-folder",
       {1, [](const texts& of, const teller&) { return take_folder(of[0], behind_first(of)); }}},
      {"send-folders",
       {2, [](const texts& of, const teller&) { return send_folders(of[0], behind_first(of)); }}},
      {"pack-folders",
       {3, [](const texts& of, const teller&) { return pack_folders(of[0], behind_first(of)); }}},
      {"unpack-folder",
       {3, [](const texts& of,
              const teller& tell) { return unpack_folder(of[0], of[1], of[2], tell); }}},
      {"begin-round",
       {3, [](const texts& of,
              const teller&) { return begin_sync(of[0], of[1], of[2] == "running"); }}},
      {"send-round",
       {1, [](const texts& of, const teller&) { return send_sync(of[0], of.back()); }}},
      {"send-round-in-full",
       {1, [](const texts& of, const teller&) { return send_full_sync(of[0]); }}},
      {"measure", {1, [](const texts& of, const teller&) { return print_sizes(of); }}},
      {"reclaim-trash", {3, reclaim_trash_verb}},
      {"take-round",
       {2, [](const texts& of, const teller&) { return receive_sync(of[0], of[1]); }}},
      {"open-round",
       {3, [](const texts& of, const teller&) { return open_sync(of[0], of[1], of[2]); }}},
      {"copy-replica",
       {2, [](const texts& of, const teller& tell) { return copy_replica(of[0], of[1], tell); }}},
      {"drop-parts",
       {2, [](const texts& of, const teller&) { return drop_parts(of[0], behind_first(of)); }}},
      {"end-sessions",
       {1, [](const texts& of, const teller&) { return end_file_sessions(of[0]); }}},
      {"send-changes",
       {3,
        [](const texts& of, const teller&) {
          return send_changes(of[0], of[1], of[2], of.back() == "at-rest");
        }}},
      {"list-mirror",
       {2, [](const texts& of, const teller&) { return list_mirror(of[0], of[1]); }}},
      {"seed-snapshots",
       {2, [](const texts& of, const teller&) { return seed_snapshots(of[0], of[1]); }}},
      {"print-unlisted",
       {1, [](const texts& of, const teller&) { return print_unlisted(of[0], behind_first(of)); }}},
      {"extend-list",
       {2, [](const texts& of, const teller&) { return extend_list(of[0], of[1]); }}},
      {"take-changes",
       {2, [](const texts& of, const teller&) { return receive_changes(of[0], of[1]); }}},
      {"open-mirror",
       {3, [](const texts& of, const teller&) { return open_mirror(of[0], of[1], of[2]); }}},
      {"go-on",
       {1, [](const texts& of, const teller& tell) { return promote_mirror(of[0], tell); }}},
      {"lay-volumes",
       {2, [](const texts& of, const teller&) { return promote_mirrored_volumes(of[0], of[1]); }}},
      {"offer-trees",
       {3, [](const texts& of, const teller&) { return offer_trees(of[0], behind_first(of)); }}},
      {"send-tree-changes",
       {4,
        [](const texts& of, const teller&) {
          return send_tree_changes(of[0], of[1], {of.begin() + 2, of.end()});
        }}},
      {"take-tree-changes",
       {1, [](const texts& of, const teller&) { return receive_tree_changes(of[0]); }}},
      {"hand-out-folder",
       {5, [](const texts& of, const teller&) { return give_folder(rsync_wish(of)); }}},
      {"receive-folder",
       {5, [](const texts& of, const teller&) { return take_into_folder(rsync_wish(of)); }}}};
  return all;
}

}  // namespace

std::optional<status> run_folder_verb(const std::string& verb, const texts& names,
                                      const teller& tell) {
  const auto at = folder_verbs().find(verb);
  if (at == folder_verbs().end()) return std::nullopt;
  if (names.size() < at->second.names_min)
    return fail(errc::bad_request, "a directory argument is missing");
  return at->second.run(names, tell);
}

}  // namespace muster::instances
