#include "actors/workflows/migration/volumes.hpp"

#include "actors/node/secrets.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/workflows/left_out_warnings.hpp"
#include "actors/workflows/older_snapshots.hpp"
#include "actors/workflows/volumes/stable_copy.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "storage/images/unsent_metadata.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

/// Converts a volume snapshot to an instance snapshot, because the migration protocol offers both
/// kinds in the form of instance snapshots.
instance_snapshot offered(const volume_snapshot& s) {
  instance_snapshot as;
  as.head = s.head;
  as.name = s.name;
  as.was.config = s.config;
  as.was.description = s.description;
  return as;
}

volume_snapshot arriving(const volume& v, const instance_snapshot& from) {
  volume_snapshot s;
  s.head = head_of_copy(from);
  s.home = v.head.project;
  s.uuid = node::make_uuid({0});
  s.name = from.name;
  s.description = from.was.description;
  s.config = from.was.config;
  s.config.erase("size");  // Incus adds this key only for the transfer
  return s;
}

constexpr std::string_view idmap_key_prefix = "volatile.idmap.";

/// Returns the host id of root on the volume, as last recorded by a source server that shifts file
/// owners on disk. Returns an empty string if the owners are not shifted.
std::optional<std::uint32_t> shift_of(const volume& v) {
  const auto note = value_in(v.config, std::string(idmap_key_prefix) + "last");
  const auto all = json_object::parse("{\"ids\":" + (note.empty() ? "[]" : note) + "}");
  if (!all) return {};
  for (const auto& range : all->objects("ids").value_or(std::vector<json_object>{}))
    if (range.number("Nsid") == 0) return static_cast<std::uint32_t>(range.number("Hostid"));
  return {};
}

status receive_volume_files(const context& ctx, const caller& by, volume v,
                            const std::vector<volume_snapshot>& sent,
                            const std::set<std::string>& excluded, const transfer_channel& way) {
  auto options = way.options;
  options.first_id = shift_of(v).value_or(options.first_id);
  std::erase_if(v.config,
                [](const auto& item) { return item.first.starts_with(idmap_key_prefix); });
  auto kept = sent;
  std::erase_if(kept, [&](const volume_snapshot& one) { return excluded.contains(one.name); });
  const auto fill = [&](const volumes::places& to, const std::string& cluster) {
    // The source sends the snapshots first, and the volume itself last.
    volumes::places all(sent.size() + 1, to.front());
    for (std::size_t n = 0; n < sent.size(); ++n)
      all[n].uuid = excluded.contains(sent[n].name) ? "" : sent[n].uuid;
    return volumes::receive(all, cluster, options, way.talk);
  };
  return create_volume_from_files(ctx, by, v, kept, fill);
}

/// Sends directories that do not change meanwhile, and warns about the metadata that is not sent.
status send_and_warn(const context& ctx, const volume& v, const volumes::places& files,
                     const transfer_channel& way) {
  std::set<std::string> unsent;
  for (const auto& one : files)
    unsent.merge(storage::find_unsent_metadata(
        one.files(), {way.options.with_hard_links, way.options.with_attributes}));
  auto sent = volumes::hand_out(files, way.options, way.talk);
  return sent ? warn_of_unsent(ctx, v.head.project, "volume \"" + v.name + "\"", unsent) : sent;
}

/// Sends a volume's files to the other server. A snapshot (`is_at_rest`) cannot change, so it is
/// sent directly; a volume is sent from a stable copy.
status send_volume_files(const context& ctx, const caller& by, const volume& v, bool is_at_rest,
                         volumes::places files, const transfer_channel& way) {
  if (is_at_rest) return send_and_warn(ctx, v, files, way);
  const auto now = stable_copy::take(ctx, by, v);
  MUSTER_TRY(now);
  files.back() = (*now)->files();
  return send_and_warn(ctx, v, files, way);
}

node::operation operation_on(const context& ctx, const state_view& s, const volume& v,
                             const char* what) {
  auto o = ctx.new_operation(what, project_name(s, v.head.project));
  o.resources["storage_volumes"] = {state::path_of(s, v)};
  return o;
}

}  // namespace

result<node::operation> receive_volume(const context& ctx, const caller& by, const state_view& s,
                                       const volume& v, const std::optional<remote_operation>& from,
                                       wanted_snapshots wanted,
                                       const std::function<status(const string_map&)>& is_good) {
  auto o = operation_on(ctx, s, v, "Copying storage volume");
  // The sender reads this operation again to get its secrets, so record who may see them.
  o.who = by.who;
  const auto own = v.head.id && wanted == wanted_snapshots::newer
                       ? s.all<volume_snapshot>(within(v))
                       : std::vector<volume_snapshot>{};
  return begin_receiving(ctx, std::move(o), from, wanted != wanted_snapshots::none,
                         allows_compression(s, place_of(ctx, s, v).pool),
                         [&ctx, by, v, is_good, own](const wire::offer& agreed,
                                                     const transfer_channel& way) -> status {
                           std::vector<volume_snapshot> kept;
                           for (const auto& one : agreed.snapshots) {
                             kept.push_back(arriving(v, one));
                             MUSTER_TRY(is_good(kept.back().config));
                           }
                           return receive_volume_files(ctx, by, v, kept,
                                                       older_missing_snapshots(kept, own), way);
                         });
}

result<node::operation> send_volume(const context& ctx, const caller& by, const state_view& s,
                                    const volume& v, const std::optional<volume_snapshot>& at,
                                    const std::optional<remote_operation>& to,
                                    bool with_snapshots) {
  const auto own = place_of(ctx, s, v);
  volumes::places files;
  wire::offer what;
  what.is_compressed = allows_compression(s, own.pool);
  if (!at && with_snapshots)
    for (const auto& one : s.all<volume_snapshot>(within(v))) {
      what.snapshots.push_back(offered(one));
      files.push_back({own.data_dir, own.pool, one.uuid});
    }
  files.push_back({own.data_dir, own.pool, at ? at->uuid : v.uuid});
  return begin_sending(
      ctx, operation_on(ctx, s, v, "Migrating storage volume"), to, own.pool, what,
      [&ctx, by, v, is_at_rest = at.has_value(), files](const transfer_channel& way) {
        return send_volume_files(ctx, by, v, is_at_rest, files, way);
      });
}

}  // namespace muster::workflows
