#include "actors/workflows/left_out_warnings.hpp"

#include "actors/reconcile/member_tasks.hpp"
#include "storage/data_layout.hpp"
#include "storage/images/left_out.hpp"

namespace muster::workflows {

status warn_of_left_out(const context& ctx, const char* type, const row_key& about,
                        const std::set<std::string>& entries) {
  constexpr std::size_t named_bytes_max = 700;  // the state machine shortens long messages
  if (entries.empty()) return ok();
  std::string list;
  std::size_t named = 0;
  for (const auto& entry : entries) {
    if (list.size() > named_bytes_max) break;
    list += (named++ == 0 ? "" : ", ") + entry;
  }
  if (named < entries.size())
    list += ", and at least " + std::to_string(entries.size() - named) + " more";
  const auto message = "Left out: " + list + ". Add what you need again, and delete this warning";
  const auto raised =
      reconcile::commit(ctx.server(), raise_warning{type, {}, about, message, severity::low});
  return raised ? ok()
                : fail(errc::unavailable,
                       "Failed to raise a warning: " + raised.error().detail + ". " + message);
}

status warn_of_left_out_files(const context& ctx, const instance& i) {
  std::set<std::string> entries;
  const auto read = storage::take_left_out(
      instances::container_directory(ctx.server().data_dir(), i.head.id), entries);
  return read ? warn_of_left_out(ctx, files_left_out, key_of(i), entries) : read;
}

}  // namespace muster::workflows
