#include "actors/workflows/recovery/missing_volumes.hpp"

#include "actors/node/secrets.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/recovery/recover_files.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/projects.hpp"
#include "schemas/shared_pools.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

struct named_volume {
  std::string pool;
  std::string name;
  bool is_block = false;
};

std::vector<named_volume> volumes_in_devices(const device_map& devices) {
  std::vector<named_volume> all;
  for (const auto& [name, device] : devices) {
    const auto source = value_in(device, "source");
    if (value_in(device, "type") == "disk" && device.contains("pool") && !source.empty())
      all.push_back({device.at("pool"), std::string(volume_in(source)), !device.contains("path")});
  }
  return all;
}

}  // namespace

status recover_volumes_named_by(const context& ctx, const caller& by, const instance& i) {
  const auto s = ctx.server().local_view();
  const auto wanted = volumes_in_devices(expand(*s, i).devices);
  if (wanted.empty()) return ok();
  const auto home = project_name(*s, home_of(*s, i.head.project, "storage.volumes"));
  const auto uuid = s->only<cluster>().value_or(cluster{}).uuid;
  auto found = instances::find_lost(*s, ctx.server().data_dir());
  std::ranges::stable_sort(found, std::greater{}, [](const instances::lost_one& one) {
    return head_of(one.was.row).modified;
  });
  auto outcome = ok();
  for (const auto& v : wanted) {
    const auto newest = std::ranges::find_if(found, [&](const instances::lost_one& one) {
      return table_of(one.was.row) == table::volume && one.who.cluster == uuid &&
             one.pool == v.pool && name_of(one.was.row) == v.name && one.was.in.name == home;
    });
    if (newest == found.end()) continue;
    const auto namesake = state::find_volume(*s, home_of(*s, i.head.project, "storage.volumes"),
                                             v.pool, ctx.server().self(), v.name);
    if (namesake && namesake->head.id > head_of(newest->was.row).id &&
        !has_lost_files(*s, *namesake))
      continue;  // the files are those of an earlier volume
    if (const auto done = recover_lost(ctx, by, *ctx.server().local_view(), *newest); !done)
      outcome =
          done.context("Failed to recover the storage volume " + v.name + " of instance " + i.name);
  }
  return outcome;
}

status record_missing_volumes(const context& ctx, const caller& by, const instance& i) {
  for (const auto& wanted : volumes_in_devices(i.devices)) {
    const auto s = ctx.server().local_view();
    volume v;
    v.head.project = home_of(*s, i.head.project, "storage.volumes");
    v.name = wanted.name;
    v.owner = ctx.server().self();
    v.pool = s->find(table::storage_pool, {}, wanted.pool).value_or(object_id{});
    if (!supports(*s, feature::surviving_disks) || !v.pool || is_shared_pool(*s, wanted.pool) ||
        state::find_volume(*s, v.head.project, wanted.pool, v.owner, v.name))
      continue;
    v.uuid = node::make_uuid(v.owner);
    v.content = wanted.is_block ? "block" : "";
    const auto made = ctx.submit(by, create_object{v});
    MUSTER_TRY(made);
    v.head.id = made->id;
    MUSTER_TRY(ctx.submit(
        by, record_position{.key = key_of(v),
                            .lineage = lineage_of(v),
                            .fault = file_fault::lost,
                            .message = "The recovered instance " + in_quotes(i.name) +
                                       " uses this volume, whose files were not found"}));
  }
  return ok();
}

}  // namespace muster::workflows
