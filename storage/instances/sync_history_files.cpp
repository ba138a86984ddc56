#include "storage/instances/sync_history_files.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/position_files.hpp"
#include "storage/threads/resource_lock.hpp"

#include <cerrno>
#include <charconv>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <random>
#include <utility>

namespace muster::instances {

namespace {

constexpr const char* sync_history_name = "/syncs";
constexpr const char* last_sync_link_name = "/last-sync";

std::uint64_t last_sync_number(const std::string& directory) {
  const auto text = read_link_text(directory + last_sync_link_name).value_or("");
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::uint64_t random_sync_bits() {
  std::random_device source;
  return std::uniform_int_distribution<std::uint64_t>(1)(source);
}

}  // namespace

result<sync_history> load_sync_history(const std::string& directory, object_id of,
                                       std::uint64_t generation) {
  const auto last = last_sync_number(directory);  // first, as it may belong to a later range
  const auto path = directory + sync_history_name;
  const auto text = storage::read_file(path);
  if (!text && text.error().code != errc::not_found) return text.error();
  // A damaged history proves nothing, so any counted sync on a replica is taken to be newer.
  auto history = text ? parse_sync_history(*text) : text.error();
  if (!history || history->of != of) return sync_history{of, generation};
  if (!history->ranges.empty())
    history->ranges.back().last = std::max(history->ranges.back().last, last);
  return history;
}

result<sync_history> change_sync_history(const std::string& directory, object_id of,
                                         std::uint64_t generation,
                                         const std::function<void(sync_history&)>& change) {
  const auto path = directory + sync_history_name;
  const storage::resource_lock alone(storage::lock_kind::sync_history, std::to_string(of.value),
                                     storage::brief_lock_timeout);
  MUSTER_TRY(alone);
  const auto before = load_sync_history(directory, of, generation);
  MUSTER_TRY(before);
  auto after = *before;
  change(after);
  if (after != *before) MUSTER_TRY(storage::write_file_durably(path, text_of(after)));
  return after;
}

status keep_sync_history(const std::string& directory, object_id of, std::uint64_t generation,
                         const std::string& tree) {
  MUSTER_TRY(change_sync_history(directory, of, generation, [&](sync_history& history) {
    history.run = random_sync_bits();
    for (auto& range : history.ranges)  // a tree that merely gets a name has not been replaced
      if (range.tree.empty() && history.ranges.back().tree.empty()) range.tree = tree;
  }));
  return ok();
}

status forget_sync_history(const std::string& directory) {
  std::error_code failed;
  const auto path = directory + sync_history_name;
  if (std::filesystem::remove(path, failed)) return storage::sync_directory(directory);
  return failed ? fail(errc::refused, "Failed to remove " + path + ": " + failed.message()) : ok();
}

result<std::uint64_t> next_sync_number(const std::string& directory, object_id of,
                                       const file_lineage& files, std::uint64_t above) {
  static const auto this_run = random_sync_bits();
  // A move to another pool can replace the directory at any time. A history that begins in the new
  // directory must outrank the replicas of the former generation.
  const storage::descriptor opened(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (opened.fd < 0)
    return fail(errc::not_found, "cannot open " + directory + ": " + std::strerror(errno));
  const auto same = "/proc/self/fd/" + std::to_string(opened.fd);
  const auto who = load_container_identity(same);
  const auto generation = std::max(files.generation, who ? who->generation : 0);
  const auto history = change_sync_history(same, of, generation, [&](sync_history& h) {
    if (h.run == this_run && !h.ranges.empty() && h.ranges.back().tree == files.tree &&
        h.ranges.back().last >= above)
      return;
    // A sync to another member may be under way with the next number of the last range.
    if (std::exchange(h.run, this_run) == this_run && !h.ranges.empty()) ++h.ranges.back().last;
    begin_sync_range(h, files.tree, std::max(above, last_sync_number(same)), random_sync_bits());
  });
  MUSTER_TRY(history.context("Failed to number a sync in " + directory));
  return history->ranges.back().last + 1;
}

status record_sync_number(const std::string& directory, const std::string& store,
                          std::uint64_t number, sync_durability when) {
  if (number < first_counted_sync) return ok();
  const auto alone = container_lock::take(store);
  MUSTER_TRY(alone);
  if (last_sync_number(directory) < number)
    MUSTER_TRY(replace_link_text(directory + last_sync_link_name, std::to_string(number)));
  return when == sync_durability::now ? storage::sync_directory(directory) : ok();
}

}  // namespace muster::instances
