#include "tools/box/qemu/changed_blocks.hpp"

#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/threads/tasks.hpp"
#include "tools/box/qemu/dirty_bitmaps.hpp"

#include <deque>
#include <fcntl.h>
#include <fstream>
#include <random>
#include <set>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

/// A disabled copy of the previous version's bitmap, which must keep recording in case this run
/// fails.
constexpr const char* pass_bitmap = "pass";
constexpr const char* shared_disk_reason = "other VMs can write to a volume with security.shared";

argument transaction_step(const char* type, const arguments& data) {
  return argument::object("", {{"type", type}, argument::object("data", data)});
}

/// Repeats a slow flush, because the guest has written more data meanwhile.
status flush_until_quick(const std::string& path) {
  constexpr int flushes_max = 3;
  constexpr std::uint64_t quick_ms = 30;
  const storage::descriptor file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  for (int n = 0; n < flushes_max; ++n) {
    const auto began_ms = steady_ms();
    if (file.fd < 0 || ::fdatasync(file.fd) != 0) return errno_failure("flush " + path);
    if (steady_ms() - began_ms < quick_ms) break;
  }
  return ok();
}

class change_passes {
public:
  change_passes(std::string directory, std::vector<changing_disk>& disks,
                const change_reader& reader)
      : directory_(std::move(directory)), disks_(disks), reader_(reader) {}

  status run() {
    MUSTER_TRY(choose_first_versions());
    for (; !is_last_; ++passes_) {
      MUSTER_TRY(flush_disks());
      const auto has_changes = begin_locked();
      MUSTER_TRY(has_changes);
      if (!*has_changes) break;
      MUSTER_TRY(reader_.read_pass());
    }
    record();
    return ok();
  }

private:
  /// A dirty bitmap lacks the writes of other VMs, so a shared disk is compared in full. What
  /// counts is how QEMU has opened the disk, because `security.shared` may have been unset since.
  status choose_first_versions() {
    const auto has = load_hardware(run_);
    MUSTER_TRY(has);
    for (const auto& [name, one] : has->devices)
      if (one.attributes.contains("shared")) shared_nodes_.insert(backend_id_of(name, one));
    for (auto& disk : disks_) {
      if (shared_nodes_.contains(disk.node)) disk.known_version = 0;
      disk.pass.version = disk.known_version;
    }
    return ok();
  }

  [[nodiscard]] std::string bitmap_of(std::uint64_t version) const {
    return reader_.name + "." + std::to_string(version);
  }
  bool has_bitmap(const changing_disk& disk) {
    return bitmaps_[disk.node].contains(bitmap_of(disk.pass.version));
  }

  /// At the start of a pass, QEMU stalls the guest until the guest's pending requests have ended.
  /// Flushing the disks beforehand keeps
  /// a pending flush of the guest short.
  [[nodiscard]] status flush_disks() const {
    auto flushed = storage::start_task("flush of a disk", [this]() -> status {
      for (const auto& disk : disks_) MUSTER_TRY(flush_until_quick(disk.path));
      return ok();
    });
    auto may = ok();
    // Progress is reported for a limited time, after which musterd's timeout ends a hanging flush.
    for (int left_s = 600; may && left_s > 0 && !flushed.wait_for(std::chrono::seconds(1));
         --left_s)
      may = reader_.keep_going();
    return may ? flushed.get() : may;
  }

  result<bool> begin_locked() {
    std::optional<container_lock> held;
    const auto is_locked = [&]() -> result<bool> {
      auto lock = container_lock::take(directory_, container_lock::when_held::refuse);
      if (lock) return held.emplace(*std::move(lock)), true;
      const auto may = lock.error().code == errc::busy ? reader_.keep_going() : lock.error();
      return may ? result<bool>(false) : may.error();
    };
    MUSTER_TRY(wait_until(is_locked, std::chrono::minutes(40),
                          "another operation keeps the VM's disks busy"));
    if (const auto why = storage::read_file(directory_ + halted_name);
        why && *why != halted_by_pause)
      return fail(errc::changed, "the VM is being moved or saved");
    qmp qemu(run_);
    const auto marker = run_ + mirrored_name;
    if (path_exists(marker)) cancel_copies(qemu);
    MUSTER_TRY(storage::write_passing_file(marker, ""));
    auto begun = begin_pass(qemu);
    if (!begun) cancel_copies(qemu);
    ::unlink(marker.c_str());
    return begun;
  }

  /// Returns false if the previous pass was consistent already, because nothing was written
  /// meanwhile.
  result<bool> begin_pass(qmp& qemu) {
    constexpr std::uint64_t few_bytes = 32U << 20;
    constexpr int live_passes_max = 4;
    MUSTER_TRY(list_and_prune_bitmaps(qemu));
    std::uint64_t dirty_bytes = 0;
    for (const auto& disk : disks_)
      if (has_bitmap(disk))
        dirty_bytes += bitmaps_[disk.node][bitmap_of(disk.pass.version)];
      else if (passes_ != 0)
        return fail(errc::changed,
                    "the VM was restarted, or a disk was detached, while its disks were read");
    if (passes_ != 0 && dirty_bytes == 0 && !reader_.at_instant) return false;
    is_last_ = passes_ != 0 && (dirty_bytes < few_bytes || passes_ == live_passes_max);
    files_.clear();
    std::random_device random;
    const auto version = std::uint64_t{random()} << 32 | random() | 1U;
    arguments steps;
    for (auto& disk : disks_) {
      MUSTER_TRY(is_last_ ? open_copy(qemu, disk) : open_live(disk));
      add_steps(disk, version, steps);
    }
    const auto commit = [&] {
      return qemu.execute("transaction", {argument::list("actions", steps)});
    };
    auto done = is_last_ && reader_.at_instant ? reader_.at_instant(commit) : commit();
    for (auto& disk : disks_) {
      if (done) done = collect_changes(qemu, disk);
      if (!is_last_) drop_stale_pages(disk);
      disk.pass.version = version;
    }
    return done ? result<bool>(true) : done.error();
  }

  status list_and_prune_bitmaps(qmp& qemu) {
    auto all = query_bitmaps(qemu);
    MUSTER_TRY(all);
    bitmaps_ = *std::move(all);
    for (const auto& disk : disks_)
      for (const auto& [name, bytes] : bitmaps_[disk.node]) {
        const bool is_needed =
            name == bitmap_of(disk.known_version) || name == bitmap_of(disk.pass.version);
        if (is_needed || (name != pass_bitmap && !name.starts_with(reader_.name + "."))) continue;
        MUSTER_TRY(
            qemu.execute("block-dirty-bitmap-remove", {{"node", disk.node}, {"name", name}}));
      }
    return ok();
  }

  status open_live(changing_disk& disk) {
    disk.pass.fd =
        files_
            .emplace_back(::open(disk.path.c_str(), O_RDONLY | O_NOFOLLOW | O_NOATIME | O_CLOEXEC))
            .fd;
    if (disk.pass.fd < 0) return errno_failure("open " + disk.path);
    if (has_bitmap(disk)) ::posix_fadvise(disk.pass.fd, 0, 0, POSIX_FADV_RANDOM);
    return ok();
  }

  status open_copy(qmp& qemu, changing_disk& disk) {
    const auto size = node_bytes(qemu, disk.node);
    MUSTER_TRY(size);
    disk.pass.fd =
        files_.emplace_back(::open(reader_.scratch.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600))
            .fd;
    if (disk.pass.fd < 0 || ::ftruncate(disk.pass.fd, static_cast<off_t>(*size)) != 0)
      return errno_failure("create a file in " + reader_.scratch);
    return qemu.add_file(copy_node_of(disk.node), disk.pass.fd, "unsafe");
  }

  void add_steps(const changing_disk& disk, std::uint64_t version, arguments& steps) {
    const argument node("node", disk.node);
    const argument granularity("granularity", disk.granularity);
    steps.push_back(transaction_step("block-dirty-bitmap-add",
                                     {node, granularity, {"name", bitmap_of(version)}}));
    if (!has_bitmap(disk)) return;
    steps.push_back(transaction_step(
        "block-dirty-bitmap-add", {node, granularity, {"name", pass_bitmap}, {"disabled", true}}));
    steps.push_back(transaction_step(
        "block-dirty-bitmap-merge",
        {node,
         {"target", pass_bitmap},
         argument::list("bitmaps", {argument("", bitmap_of(disk.pass.version))})}));
    if (is_last_)
      steps.push_back(transaction_step("blockdev-backup", {{"job-id", job_of(disk.node)},
                                                           {"device", disk.node},
                                                           {"target", copy_node_of(disk.node)},
                                                           {"sync", "bitmap"},
                                                           {"bitmap", pass_bitmap},
                                                           {"bitmap-mode", "never"},
                                                           {"auto-dismiss", false}}));
  }

  status collect_changes(qmp& qemu, changing_disk& disk) {
    if (!has_bitmap(disk)) {
      disk.pass.changed = {storage::byte_range{}};
      if (!shared_nodes_.contains(disk.node))
        full_reason_ = disk.known_version == 0
                           ? "no earlier copy from this run of the VM is known"
                           : "QEMU no longer has the dirty bitmap of the last copy";
      else if (full_reason_.empty())
        full_reason_ = shared_disk_reason;
      if (struct stat about{}; ::fstat(disk.pass.fd, &about) == 0)
        bytes_ += static_cast<std::uint64_t>(about.st_blocks) * S_BLKSIZE;
      return ok();
    }
    const auto keep_going = [&] {
      const auto may = reader_.keep_going();
      return may ? storage::check_room(reader_.scratch, 0) : may;
    };
    MUSTER_TRY(is_last_ ? finish_backup_job(qemu, disk.node, keep_going) : ok());
    auto ranges = read_bitmap(qemu, run_, disk.node, pass_bitmap, disk.granularity);
    MUSTER_TRY(ranges);
    disk.pass.changed = *std::move(ranges);
    for (const auto& range : disk.pass.changed) bytes_ += range.end - range.begin;
    return ok();
  }

  /// With io.cache=none, QEMU bypasses the page cache, in which a read that overlapped a write may
  /// have left old data.
  void drop_stale_pages(const changing_disk& disk) const {
    const auto has = load_hardware(run_);
    for (const auto& [name, one] : has ? has->devices : vm_device_map{})
      if (backend_id_of(name, one) == disk.node && value_in(one.attributes, "cache") == "none")
        ::posix_fadvise(disk.pass.fd, 0, 0, POSIX_FADV_DONTNEED);
  }

  /// A failure to write the report must not fail the copy.
  void record() const {
    if (!full_reason_.empty() && full_reason_ != shared_disk_reason)  // that reason never ends
      std::ofstream(run_ + "/qemu.log", std::ios::app)
          << "The disks were read in full for " << reader_.name << ": " << full_reason_ << "\n";
    json_writer w;
    w.begin_object().field("method", full_reason_.empty() ? "dirty bitmap" : "full comparison");
    w.field("reason", full_reason_).field("bytes", bytes_).end_object();
    ignore_error(
        storage::write_passing_file(run_ + "/" + disk_read_prefix + reader_.name, w.text()),
        "the file only reports how the disks were read");
  }

  const std::string directory_;
  const std::string run_ = directory_ + run_name;
  std::vector<changing_disk>& disks_;
  const change_reader& reader_;
  std::map<std::string, bitmap_sizes> bitmaps_;
  std::set<std::string> shared_nodes_;
  std::deque<storage::descriptor> files_;
  int passes_ = 0;
  bool is_last_ = false;
  std::uint64_t bytes_ = 0;
  std::string full_reason_;
};

}  // namespace

status read_changed_blocks(const std::string& directory, std::vector<changing_disk>& disks,
                           const change_reader& reader) {
  return change_passes(directory, disks, reader).run();
}

}  // namespace muster::instances::vms
