#include "actors/vaults/saving.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/host/tree.hpp"
#include "actors/instances/vms/vm_disks.hpp"
#include "actors/node/recovery/restore.hpp"
#include "actors/node/runtime.hpp"
#include "actors/vaults/backup_chain.hpp"
#include "actors/vaults/saved_record.hpp"
#include "actors/workflows/staging_directory.hpp"
#include "actors/workflows/volumes/stable_copy.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/volume_replicas.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <filesystem>
#include <sys/stat.h>

namespace muster::workflows {

namespace {

std::string volume_layout(const saved_record& of) {
  std::string text;
  for (const auto& v : of.volumes) text += v.row.uuid + " " + v.folder() + "\n";
  return text;
}

/// Takes point-in-time copies of the files to back up, and collects the options that expose the
/// copies to restic.
class stable_copies {
public:
  stable_copies(const context& ctx, saved_record of) : record(std::move(of)), ctx_(ctx) {}

  /// Copies the files of an instance or volume that this member owns. Containers that use the
  /// volumes are paused for the copy. QEMU copies the disks of a VM, so VMs are paused only for
  /// shared directories, and if several of them write to one volume.
  status capture_own(const caller& by, const row_key& what) {
    std::vector<row_key> still;
    if (record.it) still.push_back(what);
    for (const auto& user : current_users())
      if (std::find(still.begin(), still.end(), user) == still.end()) still.push_back(user);
    if (still.empty()) return copy_own(what, still, false);
    pauses_writers_ = std::ranges::any_of(
        record.volumes, [&](const auto& v) { return has_several_writers(v.row, still); });
    // QEMU cannot set changed blocks aside while another VM has the disk open for writing.
    if (pauses_writers_) chain.reset();
    // The queued command works on its own copy of this object, because it may outlive this call.
    const auto self = std::make_shared<stable_copies>(*this);
    const auto copy = [&](bool is_frozen, bool only_directories) {
      return ctx_.order(by, still.front(),
                        instances::orders::run_frozen{[self, what, still, only_directories] {
                                                        return self->copy_own(what, still,
                                                                              only_directories);
                                                      },
                                                      {still.begin() + 1, still.end()},
                                                      is_frozen});
    };
    const bool has_directories =
        std::ranges::any_of(record.volumes, [](const auto& v) { return v.row.content.empty(); });
    const bool is_vm = record.it && is_machine(*record.it);
    MUSTER_TRY(is_vm && has_directories ? copy(true, true) : ok());
    MUSTER_TRY(copy(pauses_writers_ || (has_directories && !is_vm), false));
    record = self->record;
    shown = self->shown;
    stages_ = self->stages_;
    chain = self->chain;
    return ok();
  }

  status capture_replica(const instance& i, std::uint64_t after_ms) {
    const auto& data_dir = ctx_.server().data_dir();
    const auto c = instances::container_of(*ctx_.server().local_view(), i, data_dir);
    const auto to = stage_in(c.pool);
    MUSTER_TRY(to);
    const auto store = instances::replica_store(data_dir, c.pool, c.id);
    MUSTER_TRY(box::run_into(box::copy_replica{store, *to}, std::chrono::minutes(10)));
    const auto sync = instances::load_sync_manifest(*to, instances::manifest_name);
    MUSTER_TRY(sync);
    if (sync->instance != i.uuid || sync->of != instances::file_lineage{i.generation, i.tree})
      return fail(errc::unavailable,
                  "the replica is of an earlier state of the instance, whose files have since been "
                  "replaced");
    if (sync->received_ms <= after_ms)
      return fail(errc::unavailable,
                  "the instance's member cannot back it up, and its replica has nothing new");
    time_ms = sync->received_ms;
    for (const auto& v : record.volumes)
      shown.sources[v.folder()] = *to + "/" + std::to_string(v.row.head.id.value) + "/files";
    if (sync->layout == "overlay")
      MUSTER_TRY(ctx_.drivers().store->provide_unpacked_image(c, c.id));
    expose_root(c, *to + "/0/files", sync->layout == "overlay");
    return ok();
  }

  saved_record record;
  box::restic shown;
  std::optional<backup_chain> chain;  ///< set if the disks of a running VM are saved in parts
  std::uint64_t time_ms = 0;          ///< the time of the copied data; 0: the current time

private:
  [[nodiscard]] std::vector<row_key> current_users() const {
    std::vector<row_key> all;
    for (const auto& v : record.volumes)
      for (const auto& user : running_users(ctx_, v.row)) all.push_back(user);
    return all;
  }

  [[nodiscard]] bool has_several_writers(const volume& v, const std::vector<row_key>& users) const {
    const auto files = place_of(ctx_, *ctx_.server().local_view(), v);
    return std::ranges::count_if(users, [&](const row_key& user) {
             return vm_writing_to(ctx_, files, {user}).has_value();
           }) > 1;
  }

  result<std::string> stage_in(const std::string& pool) {
    MUSTER_TRY(ctx_.drivers().store->check_pool(pool));
    const auto begun = staging_directory::begin(ctx_.server().data_dir(), pool);
    MUSTER_TRY(begun);
    return stages_.emplace_back(*begun)->path();
  }

  void expose_root(const instances::container& c, const std::string& files, bool is_over_image) {
    shown.sources["rootfs"] = files;
    if (is_over_image)
      shown.lower = instances::unpacked_directory(c.data_dir, c.pool, c.image) + "/rootfs";
  }

  /// Volumes that the saved VM writes to. They are copied together with its root disk.
  struct vm_volumes {
    box::name_pairs copies;
    std::vector<volumes::volume_lock> locks;
  };

  status copy_volume(const saved_volume& v, const std::vector<row_key>& still, vm_volumes& later) {
    const auto from = place_of(ctx_, *ctx_.server().local_view(), v.row);
    auto held = volumes::volume_lock::take(from.directory());
    MUSTER_TRY(held);
    for (const auto& user : current_users())
      if (std::find(still.begin(), still.end(), user) == still.end())
        return fail(errc::changed, "another instance began to use its storage volume");
    if (!pauses_writers_ && has_several_writers(v.row, still))
      return fail(errc::changed, "another VM began to write to its storage volume");
    const auto to = stage_in(v.pool);
    MUSTER_TRY(to);
    const auto copy = *to + "/volume";
    shown.sources[v.folder()] = copy + "/files";
    const auto writer = vm_writing_to(ctx_, from, still);
    if (auto cloned = writer ? std::nullopt : storage::try_clone(from.directory(), copy))
      return *cloned;
    ::mkdir(copy.c_str(), 0711);
    if (!writer) return volumes::copy_folder(from.files(), copy + "/files");
    if (!record.it || record.it->head.id != writer->id)
      return instances::vms::copy_disks(*writer, {}, {}, {{from.directory(), copy + "/files"}});
    later.copies.emplace_back(from.directory(), copy + "/files");
    later.locks.push_back(*std::move(held));
    return ok();
  }

  /// Returns false if the disks have to be copied as whole files, which may take less space.
  bool stage_parts(const instances::container& c, const std::string& to,
                   const box::name_pairs& volumes) {
    if (!chain) return false;
    const auto staged = box::run_into(box::stage_disk_parts{c, chain->reader, to, volumes},
                                      std::chrono::minutes(2));
    if (staged) {
      expose_root(c, to, false);
      return true;
    }
    ctx_.log("warning", "The backup of " + in_quotes(c.host_name) +
                            " reads its whole disks: " + staged.error().detail);
    chain.reset();
    std::error_code reported_by_the_copy;
    std::filesystem::remove_all(to, reported_by_the_copy);
    for (const auto& [from, files] : volumes)
      std::filesystem::remove_all(files, reported_by_the_copy);
    return false;
  }

  /// Copies the instance's and the volumes' files while the instances in `still` are paused. Reads
  /// the records again, because they may have changed while the backup was queued.
  status copy_own(const row_key& what, const std::vector<row_key>& still, bool only_directories) {
    const auto s = ctx_.server().local_view();
    auto now = record_to_save(*s, what, ctx_.server().data_dir());
    if (!now || now->volumes.size() != record.volumes.size() ||
        ((chain || !shown.sources.empty()) && volume_layout(*now) != volume_layout(record)))
      return fail(errc::changed, "the instance was changed while its backup was queued");
    record = *std::move(now);
    vm_volumes later;
    for (const auto& v : record.volumes)
      if (!shown.sources.contains(v.folder()) && (!only_directories || v.row.content.empty()))
        MUSTER_TRY(copy_volume(v, still, later));
    if (!record.it || only_directories) return ok();
    auto c = instances::container_of(*s, *record.it, ctx_.server().data_dir());
    c.pool = instances::pool_of(c.data_dir, c.id);
    const auto who =
        instances::load_container_identity(instances::container_directory(c.data_dir, c.id));
    MUSTER_TRY(who);
    const bool is_over_image = who->how == instances::layout::overlay;
    if (is_over_image) MUSTER_TRY(ctx_.drivers().store->provide_unpacked_image(c, c.id));
    const auto to = stage_in(c.pool);
    MUSTER_TRY(to);
    if (stage_parts(c, *to + "/parts", later.copies)) return ok();
    auto kept = later.copies.empty() ? ctx_.drivers().store->copy_files(c, "own", {}, *to)
                                     : instances::vms::copy_disks(c, "own", *to, later.copies);
    MUSTER_TRY(kept);
    expose_root(c, instances::files_in(*to + "/own"), is_over_image);
    return ok();
  }

  const context& ctx_;
  std::vector<std::shared_ptr<staging_directory>> stages_;
  bool pauses_writers_ = false;  ///< whether all users are paused, because VMs share a block volume
};

/// Returns a directory's inode number, or 0 if it does not exist.
ino_t inode_of_directory(const std::string& path) {
  struct stat about{};
  return ::stat(path.c_str(), &about) == 0 ? about.st_ino : 0;
}

status check_wanted(const context& ctx, const vault& v, const row_key& what) {
  const auto s = ctx.server().local_view();
  const auto now = s->row<vault>({}, v.head.id);
  if (!now || !s->get(what))
    return fail(errc::not_found,
                "the instance, the volume or the vault was deleted during the backup");
  if (now->config == v.config) return ok();
  const auto plan = plan_of(*now);
  for (const auto& one : plan ? subjects_of(*s, *plan) : std::vector<vault_subject>{})
    if (one.key == what) return ok();
  return fail(errc::changed, "the instance or volume was taken out of the vault during the backup");
}

/// Adds to the saved record what a restore needs for planning: the sizes of the files, and the
/// excluded paths.
void describe_files(stable_copies& files, const vault_plan& plan) {
  const auto bytes_of = [&](const std::string& directory) {
    auto bytes = directory.empty() ? 0 : storage::allocated_bytes(directory);
    // The placeholders of unchanged disk parts occupy nothing.
    for (const char* disk : {instances::vms::root_name, "/disk"})
      if (files.chain && !directory.empty())
        bytes = std::max(
            bytes, host::number_in(directory + disk + instances::vms::parts_suffix + "/allocated"));
    return bytes;
  };
  files.record.root_bytes =
      bytes_of(value_in(files.shown.sources, "rootfs")) + bytes_of(files.shown.lower);
  for (auto& v : files.record.volumes)
    v.bytes = bytes_of(value_in(files.shown.sources, v.folder()));
  if (files.record.it && !is_machine(*files.record.it)) files.record.excluded = plan.excluded;
}

/// With disk parts, restic judges all files by their size and modification time, which is not
/// enough for the files of a shared directory.
bool is_saved_in_parts(const context& ctx, const state_view& s, const saved_record& of) {
  if (!of.it || !is_machine(*of.it) || of.it->owner != ctx.server().self()) return false;
  const instances::virtual_machine c(instances::container_of(s, *of.it, ctx.server().data_dir()));
  return !c.vm().has_old_members &&
         units::flag(value_in(c.config, "backups.incremental")) != false &&
         instances::vms::qemu_of(c) &&
         std::ranges::none_of(of.volumes, [](const auto& v) { return v.row.content.empty(); });
}

/// Returns the parent for `repository::save`. restic may skip files by their metadata only within
/// one boot: a power cut can keep a file's new content and lose its new modification time, because
/// fdatasync does not write that time.
result<std::optional<std::string>> parent_of_backup(const repository& repo,
                                                    const stable_copies& files,
                                                    const saved_backup& next) {
  if (files.chain) return std::optional(files.chain->parent);
  const std::optional<std::string> read_all = "";
  if (next.boot.empty()) return read_all;
  const auto all = repo.list();
  MUSTER_TRY(all);
  const auto newest = std::ranges::find(*all, next.of, &saved_backup::of);
  return newest != all->end() && newest->boot == next.boot ? std::nullopt : read_all;
}

/// Lists the instances and volumes of a project that the vault covers: see `project_file_name`.
std::string subjects_in(const std::vector<vault_subject>& all, project_id project) {
  std::string text;
  for (const auto& one : all)
    if (one.key.project == project) text += one.name + "\n";
  return text;
}

result<saving_outcome> save_subject(const context& ctx, const vault_job& job, const vault& v,
                                    const row_key& what, std::uint64_t after_ms) {
  MUSTER_TRY(job.check());
  const auto now = ctx.server().read(node::freshness::strict);
  MUSTER_TRY(now);
  const auto& s = *now->state;
  const auto plan = plan_of(v);
  const auto all = plan ? subjects_of(s, *plan) : std::vector<vault_subject>{};
  const auto it = std::find_if(all.begin(), all.end(), [&](auto& one) { return one.key == what; });
  auto record = record_to_save(s, what, ctx.server().data_dir());
  if (it == all.end() || !record)
    return fail(errc::not_found, "the instance or volume was deleted during the backup");
  const auto i = record->it;
  if (i && i->status == instance_status::error)
    return fail(errc::not_found,
                "the instance's files are lost: restore them with muster vault restore");
  if (i && i->status == instance_status::creating)
    return fail(errc::busy, "the instance is being created or moved");
  if (const auto kept = i ? std::nullopt : s.row<volume>(what.project, what.id);
      kept && awaits_promotion(s, *kept))
    return needs_promotion(s, *kept);
  // A backup of files that were set back would push the backups of the newer state out.
  if (const auto row = s.get(what))
    MUSTER_TRY(i ? check_nothing_held(s, *i) : check_not_held(s, *row));
  if (!i && it->owner != ctx.server().self())
    return fail(errc::changed,
                "the instance or volume was moved to another member during the backup");
  const repository repo(ctx.server().data_dir(), v, [&] {
    const auto wanted = job.check();
    return wanted ? check_wanted(ctx, v, what) : wanted;
  });
  stable_copies files(ctx, *std::move(record));
  if (is_saved_in_parts(ctx, s, files.record)) {
    auto chain = backup_chain::open(
        repo, v, instances::container_directory(ctx.server().data_dir(), what.id),
        volume_layout(files.record));
    MUSTER_TRY(chain);
    files.chain = *std::move(chain);
  }
  // The copy of a VM takes two orders, and the copy for another vault must not come between them.
  auto capturing = job.lock(storage::lock_kind::backup_capture, {std::to_string(what.id.value)},
                            clock::now() + 2 * limits::order_time_max);
  MUSTER_TRY(capturing);
  const auto kept = it->owner == ctx.server().self() ? files.capture_own(job.by(), what)
                                                     : files.capture_replica(*i, after_ms);
  MUSTER_TRY(kept);
  capturing->unlock();
  fault_point("vault.before_restic");
  describe_files(files, *plan);
  files.shown.texts[saved_record_name] = text_of(files.record);
  files.shown.texts[project_file_name] = subjects_in(all, what.project);
  const auto below = inode_of_directory(files.shown.lower);
  const auto owner = s.row<member>({}, {it->owner.value}).value_or(member{}).name;

  saved_backup label{{}, files.time_ms, it->name, it->shown, owner, cluster_of(s), {}};
  if (i) label.volumes = files.record.contained();
  label.attempt = attempt_name(job.id(), ctx.server().self());
  if (const auto row = s.get(what); row && it->owner == ctx.server().self())
    label.boot = instances::current_boot() + " " + lineage_of(*row);
  const auto parent = parent_of_backup(repo, files, label);
  MUSTER_TRY(parent);
  auto out = repo.save(files.shown, label, files.record.excluded_in_backup(), *parent);
  fault_point("vault.after_restic");
  if (const auto linked = files.chain ? files.chain->advance(out) : ok(); !linked)
    ctx.log("warning", "The next backup of " + it->shown +
                           " may read its whole disks: " + linked.error().detail);
  if (out.error.empty() && below != inode_of_directory(files.shown.lower))
    out.error = "the instance's image was deleted during the backup";
  return out;
}

status write_records(const context& ctx, const std::string& file) {
  const auto running = ctx.server().now();
  MUSTER_TRY(running);
  const auto pair = node::pair_to_keep(ctx.server().data_dir());
  return pair ? (*running)->write_backup(file, *pair) : pair.error();
}

}  // namespace

saving_outcome save_locally(const context& ctx, const vault_job& job, const vault& v,
                            const row_key& what, bool waits, std::uint64_t after_ms) {
  const auto deadline = clock::now() + std::chrono::hours(waits ? 12 : 0);
  const auto refusal = [&](const failure& why) {
    return saving_outcome{.error = why.code == errc::busy ? "the member is busy with another backup"
                                                          : why.detail};
  };
  const auto alone =
      job.lock(storage::lock_kind::vault_backup, {std::to_string(v.head.id.value)}, deadline);
  if (!alone) return refusal(alone.error());
  std::vector<std::string> slots(backups_at_once_max);
  for (std::size_t n = 0; n < slots.size(); ++n) slots[n] = std::to_string(n);
  auto slot = job.lock(storage::lock_kind::backup_slot, slots, deadline);
  if (!slot) return refusal(slot.error());
  static std::atomic<std::uint64_t> backups_ended = 0;
  const auto ended_before = backups_ended.load();
  auto saved = save_subject(ctx, job, v, what, after_ms);
  const bool has_other_ended = backups_ended++ != ended_before;
  slot->unlock();
  const auto is_taken = [](const std::string& one) {
    return !storage::resource_lock::if_free(storage::lock_kind::backup_slot, one);
  };
  // The copies of other backups may have taken the space, so the backup is repeated alone.
  if (!saved && saved.error().detail.find("No space left") != std::string::npos &&
      (has_other_ended || std::ranges::any_of(slots, is_taken))) {
    std::vector<storage::resource_lock> all;
    const auto is_alone = [&] {  // takes all slots or none, so that the wait delays no other vault
      for (const auto& one : slots)
        all.push_back(storage::resource_lock::if_free(storage::lock_kind::backup_slot, one));
      if (std::ranges::any_of(all, std::logical_not())) all.clear();
      return !all.empty() || !job.check();
    };
    if (storage::wait_until(deadline, "the other backups of this member",
                            storage::every(std::chrono::seconds(1)), is_alone))
      saved = save_subject(ctx, job, v, what, after_ms);
  }
  return saved ? *std::move(saved) : saving_outcome{.error = saved.error().detail};
}

saving_outcome save_records(const context& ctx, const vault_job& job, const vault& v) {
  const auto place = staging_directory::begin(ctx.server().data_dir());
  if (!place) return {.error = place.error().detail};
  const auto directory = (*place)->path() + "/records";
  ::mkdir(directory.c_str(), 0700);
  if (const auto written = write_records(ctx, directory + "/" + records_file_name); !written)
    return {.error = written.error().detail};
  return job.open(v).save({.sources = {{"records", directory}}},
                          {{},
                           0,
                           records_note,
                           records_note,
                           ctx.server().name(),
                           cluster_of(*ctx.server().local_view()),
                           {}});
}

}  // namespace muster::workflows
