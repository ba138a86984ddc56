#pragma once
#include "schemas/box/container.hpp"

#include <variant>

/// The commands that musterd sends to muster-box. A tree is a subdirectory of an instance's
/// directory that holds a root file system: the current one, or a snapshot.
namespace muster::box {

/// Pairs of names or paths, in order.
using name_pairs = std::vector<std::pair<std::string, std::string>>;

/// The options that two servers negotiated for rsync.
struct rsync_options {
  std::uint32_t first_id = 0;  ///< the user id of root in the other server's files
  bool with_attributes = false;
  bool with_deletions = false;
  bool is_compressed = false;
  bool is_seeded = false;  ///< the receiver starts from a copy of other files
  bool with_hard_links = false;
};

/// The exit code of `probe_overlay` on a file system without overlays.
inline constexpr int no_overlays = 3;
/// Directories that exist only in the mount namespace of restic, so that files have the same path
/// in each backup.
inline constexpr const char* restic_files = "/run/muster-vault/files";
inline constexpr const char* restic_secrets = "/run/muster-vault/secrets";

/// A command that needs nothing but the instance.
template <class Name>
struct instance_command {
  instances::container target{};
};

// --- Commands on one instance. They hold its lock, except for exec, console and serve_files.

using start = instance_command<struct start_name>;
struct stop {
  instances::container target{};
  bool force = false;
  std::uint32_t timeout_s = 0;
};
using freeze = instance_command<struct freeze_name>;
using unfreeze = instance_command<struct unfreeze_name>;
/// Gives a running instance the devices of `target`.
using apply_devices = instance_command<struct apply_devices_name>;
/// Removes the mounts, cgroups and rules of an instance that has exited.
using clean_up = instance_command<struct clean_up_name>;
struct exec {
  instances::container target{};
  std::vector<std::string> command{};
  string_map environment{};
  std::string cwd{};
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  bool with_terminal = false;
  bool is_probe = false;
};
using console = instance_command<struct console_name>;
/// Starts an SFTP server on stdin, inside the container's root.
using serve_files = instance_command<struct serve_files_name>;
/// Moves the instance's files to the trash.
using remove = instance_command<struct remove_name>;
/// Moves the instance's files to the trash if they are of an earlier generation.
using discard_outdated = instance_command<struct discard_outdated_name>;
/// Creates the first root file system as a copy of the image.
using create_root = instance_command<struct create_root_name>;
/// Creates the tree `target.tree` with a fresh root, and copies the image volumes into it.
struct renew_root {
  instances::container target{};
  std::string old_image{};
  std::string old_tree{};
  std::vector<std::string> image_volumes{};
};
/// Copies the tree `from` (empty: the current one) to `into`/`to`; `into` defaults to the
/// instance's directory. A VM's `volumes` are copied at the same point in time, each from its
/// directory to a new `files` directory.
struct copy_root {
  instances::container target{};
  std::string from{};
  std::string to{};
  std::string into{};
  name_pairs volumes{};
  bool with_memory = false;   ///< also saves the memory of a running VM
  bool is_temporary = false;  ///< a container's copy is not synced
};
/// Moves trees to the trash, except the one that the instance runs from.
struct drop_trees {
  instances::container target{};
  std::vector<std::string> trees{};
  bool is_temporary = false;  ///< deletes the trees at once
};
/// Writes an image to stdout.
struct publish {
  instances::container target{};
  std::string compression{};
  std::string metadata{};
  bool is_snapshot = false;
  bool omits_root = false;      ///< writes the first file of a split image
  bool omits_metadata = false;  ///< writes the second file of a split image
};
/// Writes a backup to stdout. `snapshots` has the name and the tree of each snapshot.
struct backup {
  instances::container target{};
  std::string tree{};
  std::string index{};
  std::string config{};
  std::string metadata{};
  std::string compression{};
  name_pairs snapshots{};
  name_pairs directories{};  ///< paths of dependent volumes, and their names in the backup
};
/// Unpacks directories of an uploaded backup file, each into a tree. May empty the file.
struct unpack_backup {
  instances::container target{};
  std::string file{};
  name_pairs trees{};
};
/// Writes trees to stdout, each under the name that it gets on the receiving member.
struct send_trees {
  instances::container target{};
  name_pairs trees{};
};
/// Unpacks the output of `send_trees` into the directory `arrived`.
struct receive_trees {
  instances::container target{};
  instances::layout how{};
};
/// Sends `target.tree` to another server's rsync on stdin and stdout.
struct rsync_send {
  instances::container target{};
  rsync_options options{};
};
/// Starts the next `rsync_receive` from a copy of the tree `like`, or from nothing.
struct rsync_seed {
  instances::container target{};
  std::string like{};
};
struct rsync_receive {
  instances::container target{};
  rsync_options options{};
};
/// Turns the received root into the tree `to`. The received files are kept unless `is_last`.
struct rsync_keep {
  instances::container target{};
  std::string to{};
  bool is_last = false;
};
/// Creates the tree `to` with the files that precede a live migration. `volumes` has lines "OLD
/// NEW" of volume UUIDs.
struct prepare_live_move {
  instances::container target{};
  std::string to{};
  std::string volumes{};
};
/// Starts a QEMU that waits for a live migration.
using begin_incoming = instance_command<struct begin_incoming_name>;
/// Saves a VM's memory among its files, and stops the VM.
using stop_stateful = instance_command<struct stop_stateful_name>;
/// Starts a VM from its saved memory.
using start_stateful = instance_command<struct start_stateful_name>;
/// Checks that `start_stateful` would accept the saved memory. Changes nothing.
using check_saved_state = instance_command<struct check_saved_state_name>;
/// Prepares an incremental backup of a running VM in the new directory `to`, and of `volumes` as in
/// `copy_root`: see tools/box/qemu/disk_parts.hpp.
struct stage_disk_parts {
  instances::container target{};
  std::string reader{};  ///< identifies the series of backups
  std::string to{};
  name_pairs volumes{};
};

// --- The host.

struct container_guard {
  std::string data_dir{};
};
struct probe_kvm {
  std::string data_dir{};
};
/// Prints the processor that QEMU can offer with an accelerator, as JSON with the fields of
/// `host_cpu`.
struct probe_cpu {
  std::string accelerator{};
};
struct sweep_trash {
  std::string data_dir{};
  std::string pool{};  ///< empty for the trash of the data directory and of the backups
};
/// Deletes trash until `bytes` fit on the disk of `path`.
struct reclaim_trash {
  std::string data_dir{};
  std::string path{};
  std::uint64_t bytes = 0;
};
/// Exits with `no_overlays` if the file system cannot hold overlays.
struct probe_overlay {
  std::string directory{};
};
struct check_lxc_config {
  name_pairs lines{};
};

// --- Images, and external programs: see tools/box/files/external_program.hpp.

/// Unpacks an image, and shares identical files with the unpacked images `related`.
struct unpack_image {
  std::string file{};
  std::string directory{};
  std::string fingerprint{};
  std::uint64_t root_at = 0;
  std::vector<std::string> related{};
};
struct skopeo {
  std::vector<std::string> arguments{};
  string_map environment{};
  std::string written{};
  std::uint64_t bytes_max = 0;
};
/// Runs umoci in a sandbox with `directory` at /files and `blobs` at /files/oci/blobs.
struct umoci {
  std::vector<std::string> arguments{};
  std::string directory{};
  std::string blobs{};
  std::uint64_t bytes_max = 0;
};
/// Writes an image to stdout, made of the root file system `root`, in which `directories` are
/// created first.
struct pack_bundle {
  std::string root{};
  std::string metadata{};
  std::string config{};
  std::vector<std::string> directories{};
};
/// Runs restic in a mount namespace in which `restic_files` holds what the fields name, with file
/// owners as a container sees them.
struct restic {
  instances::container target{};
  std::vector<std::string> arguments{};
  string_map environment{};
  string_map texts{};         ///< file contents by name
  string_map secrets{};       ///< file contents by name, in `restic_secrets`
  string_map sources{};       ///< directories that restic reads, by name
  string_map destinations{};  ///< empty directories that restic fills, by name
  std::string lower{};        ///< an unpacked image, on which the source `rootfs` is laid
  std::string new_root{};     ///< a new directory in which `rootfs` is restored for `target`
  std::string written{};      ///< another directory that restic writes to
  bool is_sparse = false;     ///< zeros in written files become holes
  bool discards_output = false;
  std::vector<std::string> disks{};  ///< restored VM disks, which the backup may hold in parts
};

// --- Plain directories, such as volumes and unpacked images.

struct copy_directory {
  std::string from{};
  std::string to{};
};
/// Starts an SFTP server on stdin, whose root is the directory.
struct serve_directory {
  std::string directory{};
};
/// Prints the bytes that each directory occupies.
struct measure {
  std::vector<std::string> directories{};
};
struct send_directory {
  std::string directory{};
};
/// Writes directories below `above` to stdout, named 0, 1, and so on.
struct send_directories {
  std::string above{};
  std::vector<std::string> names{};
};
/// Unpacks stdin. If `names` is not empty, they replace the names 0, 1, and so on.
struct receive_directory {
  std::string directory{};
  std::vector<std::string> names{};
};
/// Writes a backup to stdout. `directories` has the path of each directory and its name in the
/// backup.
struct pack_directories {
  std::string compression{};
  std::string index{};
  name_pairs directories{};
};
/// Unpacks the directory `name` of a backup file as `to`/rootfs.
struct unpack_directory {
  std::string file{};
  std::string name{};
  std::string to{};
};
struct rsync_send_directory {
  std::string directory{};
  rsync_options options{};
};
struct rsync_receive_directory {
  std::string directory{};
  rsync_options options{};
};

// --- Replicas and refreshes. The headers in tools/box/replicas describe these commands.

struct begin_sync {
  std::string store{};
  std::string directory{};
  bool is_running = false;
  std::string manifest{};
};
struct send_sync {
  std::string store{};
  std::string directory{};
  std::string manifest{};
  string_map remote_parts{};
  bool is_full = false;
};
struct receive_sync {
  std::string store{};
  std::uint64_t received_ms = 0;
};
struct open_sync {
  std::string store{};
  std::string directory{};
  std::uint64_t number = 0;
};
struct drop_parts {
  std::string store{};
  std::vector<std::string> names{};
  bool drops_unfinished = false;  ///< also the parts that a failed sync has left
};
struct copy_replica {
  std::string store{};
  std::string to{};
};
struct end_file_sessions {
  std::string directory{};
};
struct send_changes {
  std::string store{};
  std::string directory{};
  std::string list{};
  std::string manifest{};
  bool is_at_rest = false;
};
struct receive_changes {
  std::string store{};
  std::uint64_t received_ms = 0;
};
struct list_mirror {
  std::string store{};
  std::string directory{};
};
struct seed_snapshots {
  std::string store{};
  std::string seeds{};
};
struct print_unlisted {
  std::string list{};
  std::vector<std::string> parts{};
};
struct extend_list {
  std::string list{};
  std::string answer{};
};
struct open_mirror {
  std::string store{};
  std::string directory{};
  std::uint64_t number = 0;
};
struct promote_mirror {
  std::string directory{};
};
struct promote_volumes {
  std::string store{};
  std::string directory{};
};
struct detach_volumes {
  std::string store{};
  std::vector<std::string> ids{};
};
struct promote_kept_volume {
  std::string store{};
  std::string data_dir{};
};
struct offer_trees {
  std::string directory{};
  name_pairs trees{};
};
struct send_tree_changes {
  std::string directory{};
  std::string list{};
  name_pairs trees{};
};
struct receive_tree_changes {
  std::string directory{};
};

using request = std::variant<
    start, stop, freeze, unfreeze, apply_devices, clean_up, exec, console, serve_files, remove,
    discard_outdated, create_root, renew_root, copy_root, drop_trees, publish, backup,
    unpack_backup, send_trees, receive_trees, rsync_send, rsync_seed, rsync_receive, rsync_keep,
    prepare_live_move, begin_incoming, container_guard, probe_kvm, sweep_trash, reclaim_trash,
    probe_overlay, check_lxc_config, unpack_image, skopeo, umoci, pack_bundle, restic,
    copy_directory, serve_directory, measure, send_directory, send_directories, receive_directory,
    pack_directories, unpack_directory, rsync_send_directory, rsync_receive_directory, begin_sync,
    send_sync, receive_sync, open_sync, drop_parts, copy_replica, end_file_sessions, send_changes,
    receive_changes, list_mirror, seed_snapshots, print_unlisted, extend_list, open_mirror,
    promote_mirror, promote_volumes, offer_trees, send_tree_changes, receive_tree_changes,
    stop_stateful, start_stateful, stage_disk_parts, probe_cpu, check_saved_state, detach_volumes,
    promote_kept_volume>;

std::string encode(const request& what);
/// @errors errc::corrupt
result<request> decode(std::string_view bytes);
/// Returns the words that `ps` shows for the process: the command's name, and the instance's.
std::vector<std::string> title_of(const request& what);

}  // namespace muster::box
