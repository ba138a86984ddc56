#include "actors/workflows/left_out_warnings.hpp"

#include "actors/reconcile/member_tasks.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/relations/references.hpp"
#include "storage/data_layout.hpp"
#include "storage/images/left_out.hpp"

namespace muster::workflows {

namespace {

std::string list_of(const std::set<std::string>& entries) {
  constexpr std::size_t named_bytes_max = 700;  // the state machine shortens long messages
  std::string list;
  std::size_t named = 0;
  for (const auto& entry : entries) {
    if (list.size() > named_bytes_max) break;
    list += (named++ == 0 ? "" : ", ") + entry;
  }
  if (named < entries.size())
    list += ", and at least " + std::to_string(entries.size() - named) + " more";
  return list;
}

status raise_advisory(const context& ctx, const char* type, const row_key& about,
                      const std::string& message) {
  const auto raised =
      reconcile::commit(ctx.server(), raise_warning{type, {}, about, message, severity::low});
  return raised ? ok()
                : fail(errc::unavailable,
                       "Failed to raise a warning: " + raised.error().detail + ". " + message);
}

}  // namespace

status warn_of_left_out(const context& ctx, const char* type, const row_key& about,
                        const std::set<std::string>& entries) {
  if (entries.empty()) return ok();
  return raise_advisory(ctx, type, about,
                        "Left out: " + list_of(entries) +
                            ". Add what you need again. An administrator can delete this warning");
}

status warn_of_unsent(const context& ctx, project_id project, const std::string& source,
                      const std::set<std::string>& entries) {
  if (entries.empty()) return ok();
  const row_key about{table::project, project, {}};  // names no object, so no deletion removes it
  auto message = "Left out of the copy of " + source + " on another server: " + list_of(entries) +
                 ". Add what you need there. An administrator can delete this warning";
  log_line(log_part::instances, log_level::warning, message);
  const auto s = ctx.server().local_view();
  for (const auto& earlier : s->referring<warning>(by_subject(about)))
    if (earlier.type == warning_type::files_left_out)
      message =
          earlier.message.starts_with(message) ? earlier.message : message + ". " + earlier.message;
  return raise_advisory(ctx, warning_type::files_left_out, about, message);
}

status warn_of_left_out_files(const context& ctx, const instance& i) {
  std::set<std::string> entries;
  const auto read = storage::take_left_out(
      instances::container_directory(ctx.server().data_dir(), i.head.id), entries);
  return read ? warn_of_left_out(ctx, warning_type::files_left_out, key_of(i), entries) : read;
}

}  // namespace muster::workflows
