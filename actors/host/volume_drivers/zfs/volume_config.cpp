#include "actors/host/volume_drivers/zfs/volume_config.hpp"

#include "actors/host/volume_drivers/common/block_volumes.hpp"
#include "actors/host/volume_drivers/zfs/commands.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "storage/driver_volumes/mount_points.hpp"

#include <bit>

namespace muster::zfs {

namespace {

status set_reservation(const std::string& dataset, const string_map& config, bool is_zvol) {
  const auto bytes = units::bytes(value_in(config, "size")).value_or(0);
  if (bytes == 0) return run({"zfs", "set", "reservation=none", "refreservation=none", dataset});
  // ZFS refuses a reservation above the quota or the size of the zvol.
  const bool with_snapshots =
      is_zvol ? bytes > host::initial_device_bytes : counts_snapshots(config);
  const std::string kind = with_snapshots ? "" : "ref";
  const auto size = std::to_string(bytes);
  const auto quota = property_of(dataset, kind + "quota");
  MUSTER_TRY(quota);
  const auto limit = units::number(*quota).value_or(0);
  auto done =
      limit != 0 && limit < bytes ? run({"zfs", "set", kind + "quota=" + size, dataset}) : ok();
  if (done)
    done = run({"zfs", "set", kind + "reservation=" + size,
                with_snapshots ? "refreservation=none" : "reservation=none", dataset});
  return done ? done
              : fail(done.error().code, "Failed to reserve " + size +
                                            " bytes for zfs.reserve_space: " + done.error().detail);
}

bool is_record_size(std::string_view text) {
  const auto bytes = units::bytes(text).value_or(0);
  return std::has_single_bit(bytes) && bytes >= 512 && bytes <= (16U << 20);
}

}  // namespace

std::vector<config_key> volume_keys() {
  using namespace key_columns;
  constexpr value_kind record_size{"string", is_record_size};
  constexpr value_kind only_false{"bool",
                                  [](std::string_view v) { return units::flag(v) == false; }};
  auto all = host::block_volume_keys();
  all.insert(
      all.end(),
      {{"zfs.block_mode", values::flag, acts, harmless, allowed,
        "Whether a new volume is a zvol with block.filesystem instead of a dataset", "false"},
       {"zfs.blocksize", record_size, acts, harmless, allowed,
        "Record size of new files, or block size of a new zvol: a power of two from 512B to 16MiB"},
       {"zfs.delegate", only_false, acts, harmless, allowed,
        "Whether containers manage the dataset; only false is supported", "false"},
       {"zfs.remove_snapshots", values::flag, acts, harmless, allowed,
        "Whether restoring a snapshot deletes the newer snapshots", "false"},
       {"zfs.reserve_space", values::flag, acts, harmless, allowed,
        "Whether the size is reserved in the zpool", "false"},
       {"zfs.use_refquota", values::flag, acts, harmless, allowed,
        "Whether the size and the usage exclude snapshots", "true"}});
  return all;
}

bool counts_snapshots(const string_map& config) {
  return units::flag(value_in(config, "zfs.use_refquota")) == false;
}

status check_volume(const string_map& config) {
  if (units::is_true(value_in(config, "zfs.block_mode")))
    return counts_snapshots(config)
               ? fail(errc::bad_request,
                      "zfs.use_refquota must be true with zfs.block_mode: a zvol has no quota")
               : host::check_block_volume(config);
  for (const auto& [key, value] : config)
    if (key.starts_with("block.") && !value.empty())
      return fail(errc::bad_request, key + " needs zfs.block_mode=true");
  return ok();
}

status configure_dataset(const std::string& dataset, const storage::mounted_volume& volume) {
  const bool is_zvol = !storage::block_file_system_of(volume.path).empty();
  const auto record = units::bytes(value_in(volume.config, "zfs.blocksize")).value_or(0);
  const auto done = is_zvol ? host::remount_volume(volume)
                    : record == 0
                        ? run({"zfs", "inherit", "recordsize", dataset})
                        : run({"zfs", "set", "recordsize=" + std::to_string(record), dataset});
  return done ? set_reservation(dataset, volume.config, is_zvol) : done;
}

}  // namespace muster::zfs
