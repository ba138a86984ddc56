#include "schemas/problems/warning_types.hpp"
#include "storage/rows/state_store.hpp"
#include "storage/snapshots/snapshot_files.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>

using namespace muster;

namespace {

bool set_key(const state_view& view, row_changes& changes, const char* key, const char* value) {
  auto row = view.only<server_config>();
  if (!row) return false;
  row->config[key] = value;
  changes.rows[key_of(*row)] = std::make_shared<const object>(*row);
  return true;
}

bool erase_instance(const state_view& view, row_changes& changes, const std::string& name) {
  for (const auto& row : view.all<instance>()) {
    if (row.name != name) continue;
    changes.rows[key_of(row)] = nullptr;
    changes.names[{table::instance, row.head.project, name}] = std::nullopt;
    return true;
  }
  return false;
}

/// Sets a key of each record of a type without validating it. An empty value unsets the key.
template <class Row>
void set_key_of_all(const state_view& view, row_changes& changes, const std::string& key,
                    const std::string& value) {
  for (auto row : view.all<Row>()) {
    row.config[key] = value;
    if (value.empty()) row.config.erase(key);
    changes.rows[key_of(row)] = std::make_shared<const object>(row);
  }
}

bool set_level(const state_view& view, row_changes& changes, int level) {
  auto row = view.only<cluster>();
  if (!row) return false;
  row->level = static_cast<std::uint32_t>(level);
  changes.rows[key_of(*row)] = std::make_shared<const object>(*row);
  return true;
}

/// Adds the warning with which earlier releases postponed a volume's scheduled snapshot.
bool defer_snapshot(const state_view& view, row_changes& changes, const std::string& name) {
  const auto volumes = view.all<volume>();
  const auto about = std::ranges::find(volumes, name, &volume::name);
  auto numbers = view.only<counters>();
  if (about == volumes.end() || !numbers) return false;
  warning row;
  row.head.id = {numbers->next_object++};
  row.head.created_ms = row.last_seen_ms = about->head.created_ms;
  row.uuid = about->uuid;
  row.type = warning_type::volume_snapshot_deferred;
  row.location = about->owner;
  row.about = key_of(*about);
  row.message = "The snapshot of " + name + " waits until no running instance uses the volume";
  changes.rows[key_of(row)] = std::make_shared<const object>(row);
  changes.rows[key_of(*numbers)] = std::make_shared<const object>(*numbers);
  return true;
}

/// Makes a storage pool look as if an earlier release had created it.
bool age_pool(const state_view& view, row_changes& changes, const std::string& name) {
  auto pool = view.by_name<storage_pool>({}, name);
  if (!pool) return false;
  pool->stores_own_instances = false;
  changes.rows[key_of(*pool)] = std::make_shared<const object>(*pool);
  return true;
}

bool collect_changes(const state_view& view, row_changes& changes, const std::string& what,
                     char** more, int count) {
  if (count == 2 && what == "--instance-key")
    set_key_of_all<instance>(view, changes, more[0], more[1]);
  if (count == 2 && what == "--vault-key") set_key_of_all<vault>(view, changes, more[0], more[1]);
  if (count != 1) return !changes.rows.empty();
  if (what == "--erase-instance") return erase_instance(view, changes, more[0]);
  if (what == "--level") return set_level(view, changes, std::atoi(more[0]));
  if (what == "--earlier-pool") return age_pool(view, changes, more[0]);
  if (what == "--defer-snapshot") return defer_snapshot(view, changes, more[0]);
  return set_key(view, changes, what.c_str(), more[0]);
}

constexpr int records_at_once = 50'000;

/// Records alone, as of containers that were never started: `name`0, `name`1 and so on.
bool add_instances(storage::state_store& store, const std::string& name, int from, int count,
                   member_id owner, const char* home) {
  const auto view = store.view();
  auto numbers = view->only<counters>();
  const auto in = view->by_name<project>({}, home);
  if (!numbers || !in) return false;
  row_changes changes;
  for (int n = from; n < from + std::min(count, records_at_once); ++n) {
    instance i;
    i.head.id = {numbers->next_object++};
    i.head.project = {in->head.id.value};
    i.name = name + std::to_string(n);
    i.uuid = "uuid-" + std::to_string(i.head.id.value);
    i.architecture = "x86_64";
    i.config = {{"limits.memory", "512MiB"}, {"user.number", std::to_string(n)}};
    i.profiles = {"default"};
    i.owner = owner;
    i.status = instance_status::stopped;
    changes.rows[key_of(i)] = std::make_shared<const object>(i);
    changes.names[{table::instance, i.head.project, i.name}] = i.head.id;
  }
  changes.rows[key_of(*numbers)] = std::make_shared<const object>(*numbers);
  store.write(changes, store.meta());
  if (!store.flush()) return false;
  return count <= records_at_once ||
         add_instances(store, name, from + records_at_once, count - records_at_once, owner, home);
}

bool change(storage::state_store& store, const std::string& what, char** more, int count) {
  if (what == "--add-instances" && count == 3)
    return add_instances(store, "c", 0, std::atoi(more[0]),
                         {static_cast<std::uint64_t>(std::atoi(more[1]))}, more[2]);
  row_changes changes;
  if (!collect_changes(*store.view(), changes, what, more, count)) return false;
  store.write(changes, store.meta());
  return store.flush().ok();
}

}  // namespace

/// muster-change-row DATA-DIR KEY VALUE: sets a server key in the state of a member that is
/// stopped, behind the back of its log; DATA-DIR --erase-instance NAME takes an instance out of it,
/// DATA-DIR --add-instances COUNT OWNER PROJECT makes c0, c1 and so on.
/// These options produce the data of earlier releases: --level LEVEL, --defer-snapshot VOLUME,
/// --earlier-pool POOL, --instance-key KEY VALUE and --vault-key KEY VALUE.
int main(int argc, char** argv) {
  if (argc < 4) return 2;
  auto store = storage::state_store::open(storage::state_directory(argv[1]), nullptr);
  if (!store) {
    std::fprintf(stderr, "%s\n", store.error().detail.c_str());
    return 1;
  }
  return change(**store, argv[2], argv + 3, argc - 3) ? 0 : 1;
}
