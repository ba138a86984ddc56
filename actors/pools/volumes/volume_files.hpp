#pragma once
#include "actors/host/process/process.hpp"
#include "schemas/box/requests.hpp"
#include "schemas/state_view.hpp"
#include "storage/instances/container_files.hpp"

/// Files of custom volumes and of their snapshots: storage-pools/POOL/custom/UUID holds `files`,
/// which instances see, `identity` and `lock`. Owners are as in an instance that is privileged.
/// Whatever has a record was on the disk before.
namespace muster::volumes {

/// Where one lies, on this member.
struct place {
  std::string data_dir;
  std::string pool;
  std::string uuid;
  string_map config{};  ///< the volume's keys; needed only to create its files
  [[nodiscard]] std::string directory() const;
  [[nodiscard]] std::string files() const { return directory() + "/files"; }
};

/// Held while its files are copied, and while an instance that has it starts.
using volume_lock = instances::container_lock;

/// An empty one.
status make(const place& where, const std::string& cluster);
/// Of the folder that an empty one is.
struct folder_owner {
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  std::uint32_t mode = 0711;
};
status set_owner(const place& where, const folder_owner& of);
/// The file of a volume that is a disk: see `volume.content`.
std::string disk_in(const place& where);
/// It has that many bytes from now on, and takes no room before somebody writes.
/// @errors errc::bad_request: it has more
status grow_disk(const place& where, std::uint64_t bytes);
/// A volume that is a disk with the bytes of this file.
status make_of_file(const place& where, const std::string& cluster, const std::string& file);
/// A folder with all that it holds, on the disk; `to` must not be there.
status copy_folder(const std::string& from, const std::string& to);
/// What `from` holds. Nobody may change that meanwhile: see volume_lock.
status copy(const place& from, const place& to, const std::string& cluster);
/// The same of a volume and its snapshots. None of them is left over before all are there.
using places = std::vector<place>;
/// Unlike the copy of a single volume, which serves snapshots, this follows `zfs.clone_copy`.
status copy(const places& from, const places& to, const std::string& cluster);
/// The same in two halves, for another member; all lie in one pool.
status send(const places& from, const std::function<status(std::string_view)>& take);
status take(const places& to, const std::string& cluster, const part_source& give);
/// A tarball of them, each in a folder of that name, and an index. `take` as for images.
status pack(const places& from, const std::vector<std::string>& names, const std::string& index,
            const std::string& compression, const std::function<status(std::string_view)>& take);
/// What lies in these folders of such a file.
status unpack(const std::string& file, const std::vector<std::string>& names, const places& to,
              const std::string& cluster);
/// The same to or from another server, which speaks rsync: one after the other, the last of `to`
/// begins as what came before it.
status hand_out(const places& from, const box::rsync_options& way, const talker& talk);
status receive(const places& to, const std::string& cluster, const box::rsync_options& way,
               const talker& talk);
/// One that was lost is of this cluster from now on, and as if it had been begun here.
status adopt(const place& what, const std::string& cluster);
/// @errors errc::not_found with what has gone
status check_there(const places& all);
/// What another member has sent waits for its record anew. @errors errc::not_found: it has gone
status keep_waiting(const places& all);
/// It has a record: without one it is left over from now on, wherever it came from.
void own(const place& what);
/// Its record is about to name another member's files by that uuid: these stay until that one has
/// them. If this fails, the move must not be committed.
status note_move(const place& what, const std::string& uuid);
/// Undoes `note_move`.
void cancel_move(const place& what);
struct moved {
  place from;
  std::string uuid;  ///< of what has taken its place
};
/// What nobody has confirmed yet.
std::vector<moved> moved_away(const std::string& data_dir);
/// None there is none to move.
status move_to_trash(const place& what);
/// Its volume goes on with other files: it was not deleted.
status throw_replaced(const place& what);
/// What never had a record: it takes no room any more.
status remove_unrecorded(const place& what);
/// Those that this server has begun and no record names now, but for what has moved away.
/// @param shared_pool the pool to search; empty: all local pools
std::vector<place> left_over(const state_view& s, const std::string& data_dir,
                             const std::string& shared_pool = {});

}  // namespace muster::volumes
