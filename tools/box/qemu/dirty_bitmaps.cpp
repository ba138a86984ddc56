#include "tools/box/qemu/dirty_bitmaps.hpp"

#include "actors/host/qemu/qemu_migration.hpp"
#include "storage/instances/vm_files.hpp"

#include <libnbd.h>

namespace muster::instances::vms {

namespace {

struct extent_reader {
  std::uint64_t offset = 0;
  storage::byte_ranges dirty;

  /// @param entries pairs of a length and flags
  // NOLINTNEXTLINE(readability-non-const-parameter): the signature is libnbd's
  static int add(void* self, const char*, std::uint64_t, std::uint32_t* entries, std::size_t count,
                 int*) {
    auto& reader = *static_cast<extent_reader*>(self);
    for (std::size_t n = 0; n + 1 < count; n += 2) {
      if ((entries[n + 1] & 1U) != 0)
        reader.dirty.push_back({reader.offset, reader.offset + entries[n]});
      reader.offset += entries[n];
    }
    return 0;
  }
};

/// musterd's deadline for the helper limits the waits.
result<storage::byte_ranges> read_exported_bitmap(const std::string& run, const std::string& node,
                                                  const std::string& bitmap) {
  constexpr std::uint64_t request_bytes = 1U << 30;
  const auto failed = [] {
    return fail(errc::refused, std::string("cannot read a dirty bitmap from QEMU: ") +
                                   (nbd_get_error() ? nbd_get_error() : "its reply is empty"));
  };
  const auto socket = connect_to_unix_socket(run, "disk");
  MUSTER_TRY(socket);
  const std::unique_ptr<nbd_handle, void (*)(nbd_handle*)> nbd(nbd_create(), nbd_close);
  const auto context = "qemu:dirty-bitmap:" + bitmap;
  if (!nbd || nbd_set_export_name(nbd.get(), node.c_str()) != 0 ||
      nbd_add_meta_context(nbd.get(), context.c_str()) != 0 ||
      nbd_connect_socket(nbd.get(), *socket) != 0 || nbd_get_size(nbd.get()) < 0)
    return failed();
  const auto size = static_cast<std::uint64_t>(nbd_get_size(nbd.get()));
  extent_reader reader;
  while (reader.offset < size) {
    const auto from = reader.offset;
    if (nbd_block_status(nbd.get(), std::min(request_bytes, size - from), from,
                         {extent_reader::add, &reader, nullptr}, 0) != 0 ||
        reader.offset == from)
      return failed();
  }
  nbd_shutdown(nbd.get(), 0);
  return std::move(reader.dirty);
}

}  // namespace

result<std::map<std::string, bitmap_sizes>> query_bitmaps(qmp& qemu) {
  const auto nodes = qemu.query("query-named-block-nodes", {{"flat", true}});
  MUSTER_TRY(nodes);
  std::map<std::string, bitmap_sizes> all;
  for (const auto& node : list_of(nodes))
    for (const auto& bitmap : node.objects("dirty-bitmaps").value_or(std::vector<json_object>{}))
      all[node.text("node-name")][bitmap.text("name")] =
          static_cast<std::uint64_t>(bitmap.number("count"));
  return all;
}

result<storage::byte_ranges> read_bitmap(qmp& qemu, const std::string& run, const std::string& node,
                                         const std::string& bitmap, std::uint64_t granularity) {
  // A node without data carries a copy of the bitmap: see `start_nbd_server`.
  const auto carrier = copy_node_of("bitmap");
  const auto size = node_bytes(qemu, node);
  MUSTER_TRY(size);
  MUSTER_TRY(qemu.execute("blockdev-add",
                          {{"driver", "null-co"}, {"node-name", carrier}, {"size", *size}}));
  MUSTER_TRY(qemu.execute(
      "block-dirty-bitmap-add",
      {{"node", carrier}, {"name", bitmap}, {"granularity", granularity}, {"disabled", true}}));
  MUSTER_TRY(qemu.execute(
      "block-dirty-bitmap-merge",
      {{"node", carrier},
       {"target", bitmap},
       argument::list("bitmaps", {argument::object("", {{"node", node}, {"name", bitmap}})})}));
  MUSTER_TRY(start_nbd_server(qemu, run));
  MUSTER_TRY(qemu.execute("block-export-add", {{"type", "nbd"},
                                               {"id", carrier},
                                               {"node-name", carrier},
                                               argument::list("bitmaps", {argument("", bitmap)})}));
  auto ranges = read_exported_bitmap(run, carrier, bitmap);
  MUSTER_TRY(ranges);
  MUSTER_TRY(qemu.execute("nbd-server-stop"));
  MUSTER_TRY(qemu.execute("blockdev-del", {{"node-name", carrier}}));
  return ranges;
}

}  // namespace muster::instances::vms
