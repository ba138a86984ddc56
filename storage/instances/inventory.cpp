#include "storage/instances/inventory.hpp"

#include "storage/data_layout.hpp"
#include "storage/instances/row_files.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/pool_mark.hpp"

#include <algorithm>
#include <filesystem>

namespace muster::instances {

result<last_record> read_last_record(const std::string& folder) {
  auto rows = read_rows(folder + record_name);
  MUSTER_TRY(rows);
  if (rows->size() < 2 || !std::holds_alternative<project>(rows->front()))
    return fail(errc::corrupt, folder + record_name + " is damaged");
  last_record was{std::get<project>(rows->front()), std::move((*rows)[1])};
  for (auto at = rows->begin() + 2; at != rows->end(); ++at)
    if (const auto* made = std::get_if<backup>(&*at))
      was.backups.push_back(*made);
    else
      was.kept.push_back(std::move(*at));
  return was;
}

void each_storage_directory(
    const std::string& data_dir, const std::vector<std::string>& pools,
    const std::function<void(const std::string&, const std::string&, table)>& visit) {
  for (const auto& containers : own_containers(data_dir))
    visit("default", containers, table::instance);
  for (const auto& pool : pools) {
    const auto place = paths::pool(data_dir, pool);
    visit(pool, place + "/containers", table::instance);
    visit(pool, place + "/custom", table::volume);
  }
}

std::vector<lost_one> find_stored_objects(const std::string& data_dir,
                                          const std::vector<std::string>& pools,
                                          const directory_filter& is_skipped) {
  std::vector<lost_one> all;
  const auto look_in = [&](const std::string& pool, const std::string& above, table what) {
    std::error_code none;
    for (const auto& entry : std::filesystem::directory_iterator(above, none)) {
      if (entry.is_symlink(none)) continue;
      const auto who = load_container_identity(entry.path());
      if (!who || who->cluster.empty() || (is_skipped && is_skipped(entry.path(), *who, what)))
        continue;
      if (auto was = read_last_record(entry.path()); was && table_of(was->row) == what)
        all.push_back({pool, entry.path(), *who, *std::move(was)});
    }
  };
  each_storage_directory(data_dir, pools, look_in);
  return all;
}

std::string inventory_title(const project& in, const object& row) {
  return (table_of(row) == table::volume ? "storage volume " : "instance ") + in.name + "/" +
         std::string(name_of(row));
}

std::vector<inventory_item> take_inventory(const std::string& data_dir) {
  const auto pools = storage::own_pools(data_dir);
  std::vector<inventory_item> all;
  for (const auto& one : find_stored_objects(data_dir, pools))
    all.push_back({one.pool, inventory_title(one.was.in, one.was.row)});
  for (const auto& one : find_stored_replicas(data_dir, pools))
    all.push_back({one.pool, "replica " + (one.records ? "of " + inventory_title(one.records->in,
                                                                                 one.records->row)
                                                       : "in " + one.store)});
  std::error_code none;
  for (const auto& entry : std::filesystem::directory_iterator(data_dir + paths::pools, none))
    if (const auto pool = entry.path().filename().string();
        pool != "default" && !std::ranges::contains(pools, pool))
      all.push_back({pool, "anything in storage pool " + pool + " (not mounted, so not listed)"});
  return all;
}

}  // namespace muster::instances
