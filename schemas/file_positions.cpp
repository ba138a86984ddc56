#include "schemas/file_positions.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"

#include <algorithm>

namespace muster {

std::string lineage_of(const object& row) {
  if (const auto* i = std::get_if<instance>(&row))
    return std::to_string(i->generation) + " " + i->tree;
  const auto& v = std::get<volume>(row);
  return std::to_string(v.owner.value) + " " + std::to_string(v.pool.value) + " " + v.uuid;
}

file_position last_position_of(const state_view& s, object_id id) {
  auto stored = s.row<file_position>({}, id).value_or(file_position{});
  stored.head.id = id;
  return stored;
}

std::optional<file_position> position_of(const state_view& s, const object& row) {
  auto stored = s.row<file_position>({}, head_of(row).id);
  return stored && stored->lineage == lineage_of(row) ? stored : std::nullopt;
}

file_fault fault_of(const state_view& s, const object& row) {
  return position_of(s, row).value_or(file_position{}).fault;
}

bool has_lost_files(const state_view& s, const object& row) {
  const auto fault = fault_of(s, row);
  return fault == file_fault::lost || fault == file_fault::missing;
}

log_index version_of(const state_view& s, const object& row) {
  auto last = head_of(row).modified;
  const auto include = [&](const object& one) {
    last = std::max(last, head_of(one).modified);
    return true;
  };
  const project_id within{head_of(row).id.value};
  if (table_of(row) == table::volume) {
    s.each(table::volume_snapshot, within, include);
  } else {
    s.each(table::instance_snapshot, within, include);
    s.each(table::backup, within, include);
  }
  return last;
}

status check_not_held(const state_view& s, const object& row) {
  const auto stored = position_of(s, row);
  if (!stored || (stored->fault == file_fault::none && stored->newer_replicas.empty())) return ok();
  const bool is_volume = table_of(row) == table::volume;
  const auto title = (is_volume ? "storage volume " : "instance ") + in_quotes(name_of(row));
  if (has_lost_files(s, row))
    return fail(errc::refused,
                (is_volume ? "The files of " + title + " are lost"
                           : std::string("the instance's files are not on this member")) +
                    ". An administrator can look for a copy with \"incus admin recover\", \"muster "
                    "replica list\" and \"muster vault list\"");
  const char* difference = stored->fault == file_fault::newer   ? "newer than its record"
                           : stored->fault == file_fault::older ? "older than its record"
                                                                : "older than its replica";
  return fail(errc::refused, "The files of " + title + " are " + difference +
                                 ", because a disk was set back. An administrator must choose the "
                                 "state to continue from: see \"muster status\"");
}

status check_nothing_held(const state_view& s, const instance& i) {
  MUSTER_TRY(check_not_held(s, i));
  for (const auto& v : volumes_of(s, i)) MUSTER_TRY(check_not_held(s, v.row));
  return ok();
}

}  // namespace muster
