#include "storage/instances/replica_records.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/box/container_name.hpp"
#include "schemas/row_scopes.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/row_files.hpp"

#include <filesystem>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr const char* replica_records_name = "/records";

result<replica_records> load_replica_records(const std::string& store) {
  auto rows = read_rows(store + replica_records_name);
  MUSTER_TRY(rows);
  if (rows->size() < 2 || table_of(rows->front()) != table::project ||
      (table_of((*rows)[1]) != table::instance && table_of((*rows)[1]) != table::volume))
    return fail(errc::corrupt, store + replica_records_name + " is damaged");
  return replica_records{
      std::get<project>(rows->front()), (*rows)[1], {rows->begin() + 2, rows->end()}};
}

}  // namespace

replica_records replica_records_of(const state_view& s, const object& row) {
  replica_records all{s.row<project>({}, {head_of(row).project.value}).value_or(project{}), row};
  const auto add_snapshots = [&](const volume& v) {
    for (auto& one : s.all<volume_snapshot>(within(v))) all.kept.emplace_back(std::move(one));
  };
  const auto* i = std::get_if<instance>(&row);
  if (!i) {
    add_snapshots(std::get<volume>(row));
    return all;
  }
  for (auto& one : s.all<instance_snapshot>(within(*i))) all.kept.emplace_back(std::move(one));
  for (const auto& v : volumes_of(s, *i)) {
    all.kept.emplace_back(v.row);
    add_snapshots(v.row);
  }
  return all;
}

status store_replica_records(const state_view& s, const object& row, const std::string& store) {
  auto records = replica_records_of(s, row);
  records.kept.insert(records.kept.begin(), {records.in, records.row});
  const auto text = encode_rows(records.kept);
  const auto before = storage::read_file(store + replica_records_name, row_file_bytes_max);
  if (before && *before == text) return ok();
  return storage::write_file_durably(store + replica_records_name, text);
}

status copy_volume_records(const std::string& store, object_id volume_id, const std::string& kept) {
  const auto records = load_replica_records(store);
  MUSTER_TRY(records);
  std::vector<object> rows{records->in};
  for (const auto& row : records->kept)  // a volume precedes its snapshots
    if (table_of(row) == table::volume ? head_of(row).id == volume_id
                                       : parent_of(row).id == volume_id)
      rows.push_back(row);
  if (rows.size() == 1)
    return fail(errc::not_found, store + replica_records_name + " does not list the volume");
  return storage::write_file_durably(kept + replica_records_name, encode_rows(rows));
}

std::vector<stored_replica> find_stored_replicas(const std::string& data_dir,
                                                 const std::vector<std::string>& pools) {
  std::vector<stored_replica> all;
  std::error_code none;
  for (const auto& pool : pools)
    for (const auto& entry :
         std::filesystem::directory_iterator(replicas_directory(data_dir, pool), none)) {
      const std::string store = entry.path();
      const auto id = container_of_name(entry.path().filename().string());
      auto sync = load_sync_manifest(store, manifest_name);
      if (!sync || (!id && (sync->volumes.empty() ||
                            ::access((store + kept_volume_part).c_str(), F_OK) != 0)))
        continue;
      all.push_back({pool, store, *std::move(sync), id, load_replica_records(store)});
    }
  return all;
}

}  // namespace muster::instances
