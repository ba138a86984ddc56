#pragma once
#include "actors/instances/box/process.hpp"
#include "actors/instances/container_files.hpp"
#include "actors/instances/instances_core.hpp"
#include "storage/images/image_writer.hpp"

#include <map>
#include <memory>
#include <optional>

namespace muster::instances {

/// What a running instance uses now.
struct usage {
  pid_t pid = 0;
  std::uint64_t started_ms = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t memory_peak_bytes = 0;
  std::uint64_t cpu_ns = 0;
  std::uint64_t processes = 0;
};

struct exec_wish {
  std::vector<std::string> command;
  string_map environment;
  std::string cwd;
  unsigned uid = 0;
  unsigned gid = 0;
  bool with_terminal = false;
  bool is_console = false;  ///< instead of a command: what is said on its console, both ways
  bool is_probe = false;    ///< its child processes are killed when it ends
};

/// What an image that is made of an instance is to be.
struct publish_wish {
  storage::metadata_changes metadata;
  std::string compression;
  /// Gets the file part by part; a failure ends it.
  std::function<status(std::string_view)> take;
  std::string snapshot{};  ///< its folder; empty: the instance as it is, which must not run
};

/// What a backup is to hold.
struct backup_wish {
  std::string tree;   ///< folder with the instance's files
  std::string index;  ///< backup/index.yaml
  std::string config;
  std::string compression;
  std::vector<std::pair<std::string, std::string>> snapshots;  ///< name and folder
  std::function<status(std::string_view)> take;                ///< as for images
  std::string
      file{};  ///< for one that is read: `snapshots` are folders in it, and what they become
  /// Instead of a file: has the rsync of another server at its other end, for each of them anew.
  talker talk{};
  string_map rsync{};  ///< what the two servers have agreed on
  /// Instead of both: a folder on the disk of its pool, in which its root lies as it is to have it.
  std::string ready{};
};

/// What runs instances of one kind on this member, and keeps their files. They outlive this
/// process; a later one finds them again. Calls block; one at a time for each instance.
/// Thread-safe.
class instance_driver {
public:
  instance_driver() = default;
  instance_driver(const instance_driver&) = delete;
  instance_driver& operator=(const instance_driver&) = delete;
  virtual ~instance_driver() = default;

  /// What runs them, as clients are told: name and version.
  [[nodiscard]] virtual std::pair<std::string, std::string> program() const = 0;

  /// The way to its files in a pool, which a power cut may have taken, is made again.
  virtual void find_again(const container& c) const = 0;
  /// Files of a new container; unpacks the image if this member has not yet. Can be repeated.
  /// @errors errc::refused: files of another instance lie in its place
  virtual status create(const container& c) = 0;
  /// @errors errc::refused: "its files are not on this member"
  virtual status start(const container& c) = 0;
  /// @param timeout_s for a clean shutdown. @errors errc::refused when it has not stopped by then.
  virtual status stop(const container& c, bool force, int timeout_s) = 0;
  virtual status freeze(const container& c, bool on) = 0;
  /// Its limits hold from now on, if it runs; beside whatever else is done with it.
  /// @errors errc::refused: the kernel does not take one
  virtual status limit(const container& c) = 0;
  /// Its devices become those of `c` while it runs. @errors errc::refused names those that wait for
  /// its next start
  virtual status fit(const container& c) = 0;
  /// Whether it has them; also if it does not run.
  [[nodiscard]] virtual bool fits(const container& c) const = 0;
  /// What is left of one that has ended by itself: mounts, cgroups, an init without its monitor.
  virtual status tidy(const container& c) = 0;
  /// Makes an image of it. @errors errc::refused: it is running
  virtual status publish(const container& c, const publish_wish& what) = 0;
  /// The folder `to` of its directory becomes a copy of its own files, or of the folder `from`.
  /// What runs stands still meanwhile, or nothing is copied: see `make_like`.
  /// @errors errc::unavailable: no room
  /// @param into another directory that gets it
  virtual status keep(const container& c, const std::string& to, const std::string& from = {},
                      const std::string& into = {}) = 0;
  /// The unpacked image of `from`, which is here, is also where `c` wants it.
  virtual status bring_unpacked(const container& c, object_id from) = 0;
  /// The folder `c.tree` of it, which is not there yet, becomes what a new container has.
  /// The volumes that the image of an application container declares are copied from `before`.
  virtual status renew(const container& c, const container& before) = 0;
  /// It and its snapshots are copied to the pool where `next`, the same container, lies: `create`
  /// puts them in its place once the record is that. It must not run.
  virtual status gather(const container& now, const container& next,
                        const std::vector<std::string>& snapshots) = 0;
  /// Root file systems in a backup's file become folders of its directory.
  virtual status unpack_backup(const container& c, const backup_wish& what) = 0;
  /// Folders of it go to another server, or come from there.
  virtual status hand_out(const container& c, const backup_wish& what) = 0;
  virtual status receive(const container& c, const backup_wish& what) = 0;
  /// Folders of its directory go to the trash.
  virtual status drop(const container& c, const std::vector<std::string>& trees) = 0;
  /// A tarball of it and its snapshots. It may run.
  virtual status back_up(const container& c, const backup_wish& what) = 0;
  /// Folders of it, and their names there, for the same driver of another member. It must not run.
  /// @param take as for images
  virtual status send(const container& c,
                      const std::vector<std::pair<std::string, std::string>>& trees,
                      const std::function<status(std::string_view)>& take) = 0;
  /// How the files of a container that is not here yet would lie in its pool.
  virtual result<layout> layout_for(const container& c) = 0;
  /// What `send` gives, for a container whose record does not say yet that it is here: `create`
  /// makes it the container's own. @param carried as in its record
  virtual status take(const container& c, layout how, std::uint64_t carried,
                      const part_source& give) = 0;
  /// What `send` gives, for one that is here and becomes another: `remake` finds it beside its own
  /// files. @param own_tree name that the first folder has in there
  virtual status take_beside(const container& c, layout how, const std::string& own_tree,
                             const part_source& give) = 0;
  /// An unpacked image, for a member that cannot get its file any more.
  virtual status send_image(const container& c,
                            const std::function<status(std::string_view)>& take) = 0;
  virtual status take_image(const container& c, const part_source& give) = 0;
  /// Files of a time before its generation go to the trash: another member went on with them.
  virtual status leave(const container& c) = 0;
  /// Its files go to the trash. It must not run.
  virtual status remove(const container& c) = 0;
  virtual void sweep_trash() = 0;
  /// A connection that speaks SFTP to its files, running or not, with the rights of its own root.
  /// It ends when the container is started, stopped or removed.
  /// @errors errc::refused: "its files are not on this member"
  /// @errors errc::busy: they are on their way to another member
  virtual result<int> files(const container& c) = 0;
  /// The same for what lies below a folder of the server, as its root: no link leads out of there.
  virtual result<int> files_below(const std::string& folder) = 0;
  /// As long as it is kept, nobody begins to change files of the container.
  virtual std::shared_ptr<void> shut_files(object_id id) = 0;

  /// Replaces this member's damaged file of an image by another member's. Blocks. It is set before
  /// the driver is used.
  std::function<status(const std::string& image)> replace_damaged_image;
  /// The helper that runs the command; its exit code is the command's.
  virtual result<pid_t> exec(const container& c, const exec_wish& what,
                             const child_io& io) const = 0;

  /// Its processes end now, whoever works on it. Returns at once.
  virtual void kill(object_id id) const = 0;
  /// The same, and waits for it. @errors errc::refused
  [[nodiscard]] virtual status end_now(object_id id) const = 0;

  [[nodiscard]] virtual std::map<object_id, found> observe() = 0;
  [[nodiscard]] virtual std::optional<usage> use_of(object_id id) const = 0;
  [[nodiscard]] virtual pid_t pid_of(object_id id) const = 0;
  /// Fingerprints of the images that lie unpacked here.
  [[nodiscard]] virtual std::vector<std::string> unpacked() const = 0;
  /// One that is being unpacked stays. @param for_good false: into the trash. @param is_free asked
  /// while nobody can unpack it
  virtual void remove_unpacked(const std::string& image, bool for_good,
                               const std::function<bool()>& is_free) = 0;
  /// What the keeper says of a pool. Nothing is made on one that is not in its place: what is then
  /// found there is the bare mount point.
  virtual void note_pool(const std::string& pool, const status& in_place, bool is_mounted) = 0;

  /// Whether it is in its place. @errors errc::unavailable
  virtual status check_pool(const std::string& pool) = 0;

  /// Running ones that may use some processors only have those that fewest others use.
  virtual void spread_over_cpus(const std::map<object_id, string_map>& configs) = 0;
  /// Changes when what running ones are shown of the server has to be given to them anew.
  [[nodiscard]] virtual std::string shown_since() const = 0;
};

/// The one that runs all kinds.
std::shared_ptr<instance_driver> make_driver(const std::string& data_dir);
/// @param name `type` of a record
bool is_instance_kind(std::string_view name);

}  // namespace muster::instances
