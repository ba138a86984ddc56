#include "actors/workflows/images/image_adding.hpp"

#include "actors/host/background.hpp"
#include "actors/images/fetcher.hpp"
#include "actors/images/image_places.hpp"
#include "actors/workflows/images/image_copies.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/images/remote/runtime_config.hpp"
#include "actors/workflows/left_out_warnings.hpp"
#include "actors/workflows/vm_level.hpp"
#include "schemas/features.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/listed_images.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/images/left_out.hpp"
#include "storage/images/split_image.hpp"

#include <semaphore>

namespace muster::workflows {

namespace {

constexpr auto inspection_wait_max = std::chrono::minutes(5);

/// Reads an image's metadata. Only a few inspections run at once, since each keeps a core busy.
/// @param may_be_from_tenant the image must not be another reading of another project's image
result<storage::image_metadata> inspect(const storage::image_upload& file, bool may_be_from_tenant,
                                        std::set<std::string>& left_out) {
  static std::counting_semaphore<2> places{2};
  if (!places.try_acquire_for(inspection_wait_max))
    return fail(errc::busy, "too many images are being imported on this member; try again");
  struct place {
    ~place() { places.release(); }
  } const taken;
  const host::background quiet;
  auto metadata = storage::inspect_image_for_import(file.path(), file.root_at(), left_out);
  MUSTER_TRY(metadata);
  MUSTER_TRY(storage::check_image_boundary(file.path(), file.root_at()));
  if (!may_be_from_tenant) return metadata;
  if (file.root_at() == 0)
    MUSTER_TRY(storage::check_single_archive(file.path(), file.size_bytes()));
  else if (storage::inspect_image(file.path()))
    return fail(errc::bad_request,
                "Cannot import the split image: its metadata file is a complete image. Import that "
                "file alone, or pack it again without the root file system");
  return metadata;
}

}  // namespace

void drop_empty(string_map& properties) {
  std::erase_if(properties, [](const auto& one) { return one.second.empty(); });
}

void record_origin(const state_view& s, const image_request& w, image& i) {
  const auto level = s.cluster_level();
  if (supports(level, feature::image_origins)) i.origin = w.origin;
  i.origin_is_trusted =
      supports(level, feature::trusted_image_origins) && w.is_trusted && !w.origin.server.empty();
}

status add_aliases(const context& ctx, const caller& by, const image_request& w,
                   object_id image_id) {
  for (const auto& wanted : w.aliases) {
    image_alias alias;
    alias.head.project = w.project;
    alias.name = wanted.name;
    alias.description = wanted.description;
    alias.target = image_id;
    MUSTER_TRY(ctx.submit(by, create_object{alias}));
  }
  return ok();
}

result<bool> repair_image(const context& ctx, storage::image_upload& file) {
  const auto fingerprint = file.finish();
  if (ctx.images().is_whole_somewhere(fingerprint)) return false;
  MUSTER_TRY(file.keep());
  MUSTER_TRY(ctx.images().fetch_file(fingerprint, {}));
  return true;
}

namespace {

/// Stores the file, and then the record, so that a record never names a missing file.
result<outcome> store_image(const context& ctx, const caller& by, image i,
                            storage::image_upload& file) {
  // Runs while the file is still being written to disk.
  const auto cut = storage::describe_image(file.path());
  MUSTER_TRY(file.keep());
  if (cut) storage::note_chunks(ctx.server().data_dir(), i.fingerprint, *cut);
  const auto holders = [&] {
    return images::holders_of(*ctx.server().local_view(), i.fingerprint);
  };
  // All projects share the file, so their records list the same locations.
  if (holders()) MUSTER_TRY(ctx.images().fetch_file(i.fingerprint, {}));
  auto locations = holders().value_or(std::set<member_id>{});
  locations.insert(ctx.server().self());
  i.locations.assign(locations.begin(), locations.end());
  auto done = ctx.submit(by, create_object{i});
  // Otherwise a project at its limit could fill the disk with refused uploads.
  if (!done && done.error().code != errc::unknown_outcome)
    file.withdraw([&] { return holders().has_value(); });
  return done;
}

}  // namespace

status add_image(const context& ctx, const caller& by, const image_request& w,
                 storage::image_upload& file, node::operations::handle& h) {
  const auto& fingerprint = file.finish();
  if (!w.fingerprint.empty() && w.fingerprint != fingerprint)
    return fail(errc::refused,
                "fingerprints don't match, got " + fingerprint + " expected " + w.fingerprint);
  image i;
  i.head.project = w.project;
  record_origin(*ctx.server().local_view(), w, i);
  std::set<std::string> left_out;
  const bool may_be_from_tenant =
      by.is_restricted() || has_restricted_source(*ctx.server().local_view(), i);
  auto metadata = inspect(file, may_be_from_tenant, left_out);
  MUSTER_TRY(metadata);
  i.fingerprint = fingerprint;
  i.filename = w.filename;
  i.architecture = metadata->architecture;
  i.size_bytes = file.size_bytes();
  i.root_at = file.root_at();
  i.is_public = w.is_public;
  i.auto_update = w.auto_update;
  i.cached = w.is_cached;
  i.properties = metadata->properties;
  if (!metadata->runtime_config.empty()) {
    auto said = properties_in_runtime_config(metadata->runtime_config);
    MUSTER_TRY(said);
    i.properties.merge(*said);
  }
  for (const auto& [key, value] : w.properties) i.properties[key] = value;
  i.profiles = w.profiles;
  i.made_ms = w.made_ms != 0 ? w.made_ms : metadata->made_ms;
  i.expires_ms = w.expires_ms != 0 ? w.expires_ms : metadata->expires_ms;
  const auto view = ctx.server().local_view();
  if (metadata->is_disk) {
    MUSTER_TRY(check_all_support_vms(*view));
    i.type = machine_type;
  }
  if (supports(*view, feature::image_origins))  // older members would drop the field
    i.last_used_ms = w.last_used_ms;
  if (supports(*view, feature::unpacked_images)) i.unpacked_bytes = metadata->unpacked_bytes;
  if (find_listed_image(*view, i.head.project, i.fingerprint)) {
    const auto is_repaired = repair_image(ctx, file);
    MUSTER_TRY(is_repaired);
    return fail(
        errc::refused,
        std::string("Image with same fingerprint already exists") +
            (*is_repaired ? ". Its missing or damaged file was replaced, and it can be used again"
                          : ""));
  }
  const auto done = store_image(ctx, by, i, file);
  MUSTER_TRY(done);
  MUSTER_TRY(add_aliases(ctx, by, w, done->id));
  await_copies(ctx, i.fingerprint, [&](const string_map& more) {
    json_writer to;
    to.begin_object().field("fingerprint", i.fingerprint);
    to.field("size", std::to_string(i.size_bytes));
    for (const auto& [key, value] : more) to.field(key, value);
    h.set_metadata(to.end_object().take());
  });
  return warn_of_left_out(ctx, warning_type::files_left_out, {table::image, w.project, done->id},
                          left_out);
}

}  // namespace muster::workflows
