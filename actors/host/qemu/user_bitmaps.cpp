#include "actors/host/qemu/user_bitmaps.hpp"

#include "actors/host/qemu/qemu_migration.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"

#include <algorithm>
#include <bit>
#include <cstring>

namespace muster::instances::vms {

result<std::vector<user_bitmap>> user_bitmaps_of(qmp& qemu, const std::string& node) {
  const auto nodes = qemu.query("query-named-block-nodes", {{"flat", true}});
  MUSTER_TRY(nodes);
  std::vector<user_bitmap> all;
  for (const auto& one : list_of(nodes))
    for (const auto& bitmap : one.objects("dirty-bitmaps").value_or(std::vector<json_object>{}))
      if (const auto name = bitmap.text("name");
          one.text("node-name") == node && name.starts_with(user_bitmap_prefix))
        all.push_back({name.substr(std::strlen(user_bitmap_prefix)),
                       static_cast<std::uint64_t>(bitmap.number("granularity")),
                       bitmap.flag("recording"),
                       static_cast<std::uint64_t>(bitmap.number("count"))});
  std::ranges::sort(all, {}, &user_bitmap::name);
  return all;
}

status add_user_bitmap(qmp& qemu, const std::vector<std::string>& nodes, const user_bitmap& added) {
  // Bitmaps take memory of the host that no project limit counts.
  constexpr std::size_t bitmaps_max = 16;
  constexpr std::uint64_t bits_max = 1U << 27;
  MUSTER_TRY(text_rules::check_path_name("bitmap", added.name));
  if (!std::has_single_bit(added.granularity) || added.granularity < 512 ||
      added.granularity > 1U << 30)
    return fail(errc::bad_request,
                "The granularity must be a power of two from 512 bytes to 1 GiB");
  arguments steps;
  for (const auto& node : nodes) {
    const auto size = node_bytes(qemu, node);
    const auto others = size ? user_bitmaps_of(qemu, node) : size.error();
    MUSTER_TRY(others);
    if (std::ranges::count(*others, added.name, &user_bitmap::name) != 0)
      return fail(errc::conflict, "Bitmap " + in_quotes(added.name) + " already exists");
    if (others->size() >= bitmaps_max)
      return fail(errc::bad_request, "The disk already has 16 bitmaps: delete one first");
    if (*size / added.granularity > bits_max)
      return fail(errc::bad_request, "The bitmap would exceed 16 MiB: choose a larger granularity");
    steps.push_back(
        argument::object("", {{"type", "block-dirty-bitmap-add"},
                              argument::object("data", {{"node", node},
                                                        {"name", user_bitmap_prefix + added.name},
                                                        {"granularity", added.granularity},
                                                        {"disabled", !added.is_recording}})}));
  }
  return qemu.execute("transaction", {argument::list("actions", steps)});
}

status remove_user_bitmap(qmp& qemu, const std::string& node, const std::string& name) {
  return qemu.execute("block-dirty-bitmap-remove",
                      {{"node", node}, {"name", user_bitmap_prefix + name}});
}

}  // namespace muster::instances::vms
