#include "actors/vaults/restore_checks.hpp"

#include "actors/state/volumes.hpp"
#include "actors/workflows/recovery/recover_files.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/expanded.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/projects.hpp"
#include "schemas/spread.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <sys/stat.h>

namespace muster::workflows {

namespace {

std::string mebibytes(std::uint64_t bytes) {
  return std::to_string((bytes + (1U << 20) - 1) >> 20) + " MiB";
}

bool is_saved_volume(const saved_volume& v, const instances::lost_one& lost) {
  const auto* row = std::get_if<volume>(&lost.was.row);
  if (!row) return false;
  if (v.origin.empty()) return row->name == v.row.name && lost.pool == v.pool;
  return volume_origin(*row) == v.origin ||
         (row->name == v.row.name && row->head.created_ms == creation_of_origin(v.origin));
}

}  // namespace

status wait_for_pool(const context& ctx, const std::string& pool) {
  const auto self = ctx.server().self();
  const auto what = "Storage pool " + in_quotes(pool);
  std::optional<storage_pool> row;
  const auto is_settled = [&] {
    row = ctx.server().local_view()->by_name<storage_pool>({}, pool);
    return !row || row->across.is_pending || !is_due(row->across, self);
  };
  if (!ctx.wait_until(clock::now() + std::chrono::minutes(2), "the storage pool " + pool,
                      is_settled))
    return fail(errc::timed_out, what + " is still being set up on " + ctx.server().name() +
                                     ": repeat the command later");
  if (!row || row->across.is_pending)
    return fail(errc::refused, what + " is missing: create it, or choose another with --pool");
  const auto own = row->across.parts.find(self);
  if (own != row->across.parts.end() && own->second.state == part_state::errored)
    return fail(errc::unavailable,
                what + " is unavailable on " + ctx.server().name() + ": " + own->second.reason);
  return ctx.drivers().store->check_pool(pool);
}

status check_no_surviving_files(const context& ctx, const state_view& s, const vault& from,
                                const saved_record& saved, bool ignores_volumes) {
  const auto all = instances::find_lost(s, ctx.server().data_dir());
  const auto find_volume = [&](const saved_volume& v) {
    return std::find_if(all.begin(), all.end(),
                        [&](auto& lost) { return is_saved_volume(v, lost); });
  };
  auto survivor = std::find_if(all.begin(), all.end(), [&](const instances::lost_one& lost) {
    const auto* i = std::get_if<instance>(&lost.was.row);
    return i && saved.it && i->uuid == saved.it->uuid;
  });
  const bool is_root = survivor != all.end();
  const project_id in{s.find(table::project, {}, saved.in.name).value_or(object_id{}).value};
  // Advice to restore lost volumes first, because the instance does not start without them.
  std::string first;
  for (const auto& v : saved.volumes) {
    const auto found = find_volume(v);
    if (survivor == all.end() && !ignores_volumes) survivor = found;
    const auto recorded = state::find_volume(s, home_of(s, in, "storage.volumes"), v.pool,
                                             ctx.server().self(), v.row.name);
    if (is_root && found == all.end() && (!recorded || has_lost_files(s, *recorded)))
      first += "Its volume " + v.row.name + " is lost; \"muster vault restore " + from.name + " " +
               v.pool + "/" + v.row.name + " --project " + saved.in.name +
               "\" restores its older state first. ";
  }
  if (survivor == all.end()) return ok();
  return fail(errc::conflict,
              std::string(is_root ? "The files of instance " : "The files of volume ") +
                  in_quotes(std::string(name_of(survivor->was.row))) + " have survived in pool " +
                  in_quotes(survivor->pool) + ", and may be newer than the backup. " + first +
                  "Run \"incus admin recover\" on " + ctx.server().name() +
                  " and repeat this command, or restore a copy with --as NAME");
}

status check_references(const state_view& s, const project& in, const instance& i) {
  auto whole = i;
  whole.devices = expand(s, i).devices;
  const auto pool = root_pool_of(whole.devices);
  const auto missing = missing_for(s, {pool.empty() ? "default" : pool, {}, {}, {in, whole}});
  if (missing.empty()) return ok();
  return fail(
      errc::refused,
      missing.front() + " is missing: create it" +
          (missing.front().starts_with("Network") ? ", or choose another with --network" : ""));
}

status plan_space(const context& ctx, const std::map<std::string, std::uint64_t>& needed,
                  bool is_advisory, std::vector<std::string>& lines) {
  std::map<dev_t, std::uint64_t> by_disk;
  for (const auto& [pool, bytes] : needed) {
    auto path = paths::pool(ctx.server().data_dir(), pool);
    struct stat about{};
    if (::stat(path.c_str(), &about) != 0) {
      path = ctx.server().data_dir();
      ::stat(path.c_str(), &about);
    }
    const auto space = storage::space_of(path).value_or(storage::disk_space{});
    auto& taken = by_disk[about.st_dev];
    const auto free = space.free - std::min(space.free, space.reserve + taken);
    taken += bytes;
    const auto text = "pool " + pool + " needs " +
                      (bytes == 0 ? "an unrecorded amount" : mebibytes(bytes)) + " and has " +
                      mebibytes(free) + " free";
    if (bytes > free && !is_advisory)
      return fail(errc::unavailable,
                  "Not enough space on " + ctx.server().name() + ": " + text +
                      ". Free some, choose another with --pool, or try it with --ignore-space");
    lines.push_back(text);
  }
  return ok();
}

void add_side_effects(const state_view& s, const instance& i, std::vector<std::string>& lines) {
  const auto all = expand(s, i);
  if (units::is_true(value_in(all.config, "boot.autostart")))
    lines.emplace_back("the instance has boot.autostart, and starts when its server does");
  if (i.ephemeral) lines.emplace_back("the instance is ephemeral, and is deleted when it stops");
  if (units::number(value_in(all.config, "cluster.replicas")).value_or(0) != 0)
    lines.emplace_back("the instance has cluster.replicas, and is copied to other members");
  for (const auto& [name, device] : all.devices) {
    const auto type = value_in(device, "type");
    const auto source = value_in(device, "source");
    if (type == "proxy")
      lines.push_back("device " + name + " listens on " + value_in(device, "listen") +
                      " when it runs");
    if (type == "disk" && (source.starts_with('/') || is_ceph_disk(device)))
      lines.push_back("device " + name + " uses " + source +
                      " of the server, which is not in the backup");
  }
}

}  // namespace muster::workflows
