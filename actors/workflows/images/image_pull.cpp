#include "actors/workflows/images/image_pull.hpp"

#include "actors/images/fetcher.hpp"
#include "actors/workflows/images/image_copies.hpp"
#include "actors/workflows/images/image_followers.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/images/remote/registry.hpp"
#include "actors/workflows/images/remote/registry_logins.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/listed_images.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

/// Downloads the image into `into`, and reports the progress in the operation's metadata.
status download(const remote_image& from, storage::image_upload& into,
                node::operations::handle& h) {
  auto shown = clock::now();
  return download_image(from, into, [&](std::uint64_t bytes) {
    if (clock::now() - shown < std::chrono::seconds(1)) return true;
    shown = clock::now();
    const auto percent = bytes * 100 / std::max<std::uint64_t>(1, from.what.size_bytes);
    json_writer w;
    w.begin_object().field(
        "download_progress",
        "rootfs: " + std::to_string(std::min<std::uint64_t>(100, percent)) + "%");
    h.set_metadata(w.end_object().take());
    return !h.is_cancelled();
  });
}

/// Returns whether the request may set the image's update source. A source that was set when the
/// image was merely cached for an instance may be replaced by a later request. But a restricted
/// client never replaces the source that an unrestricted client named.
bool may_set_origin(const image_request& w, const image& there) {
  if (w.origin.server.empty() || (there.origin_is_trusted && !w.is_trusted)) return false;
  return there.cached || there.origin.server.empty() || !there.origin_is_trusted;
}

/// Returns whether the request would make the image's aliases follow another source than before, or
/// would ask for updates from a source that the image does not record.
bool needs_second_source(const state_view& s, const image_request& w, const image& there) {
  return supports(s, feature::intact_image_copies) && !there.cached && !w.origin.server.empty() &&
         !there.origin.server.empty() && !is_same_source(w.origin, there.origin) &&
         there.origin_is_trusted == w.is_trusted &&
         (w.auto_update || (there.auto_update && may_set_origin(w, there)));
}

/// Applies the request to the record of an image that exists already. The image now counts as
/// explicitly requested, so it stays when no instance uses it.
void apply_request(const state_view& s, const image_request& w, image& there) {
  // The client adds its aliases afterwards, so the request's source becomes the image's own.
  if (needs_second_source(s, w, there)) {
    if (const auto own = own_settings_of(s, there); own.auto_update || !own.aliases.empty())
      add_follower(there, own);
    there = with_settings(there, {w.origin, w.is_trusted, w.auto_update});
  } else if (may_set_origin(w, there)) {
    record_origin(s, w, there);
  }
  there.is_public = there.is_public || w.is_public;
  there.auto_update = (there.auto_update && !there.cached) || w.auto_update;
  there.cached = false;
  for (const auto& [key, value] : w.properties) there.properties[key] = value;
  drop_empty(there.properties);
  if (w.expires_ms != 0) there.expires_ms = w.expires_ms;
}

status update_existing_image(const context& ctx, const caller& by, const image& there,
                             const image_request& w, node::operations::handle& h) {
  MUSTER_TRY(change_image(ctx, by, there,
                          [&](image& i) { apply_request(*ctx.server().local_view(), w, i); }));
  json_writer to;
  h.set_metadata(to.begin_object().field("fingerprint", w.fingerprint).end_object().take());
  return add_aliases(ctx, by, w, there.head.id);
}

}  // namespace

status download_image_file(const context& ctx, const remote_image& from, project_id where,
                           node::operations::handle& h) {
  auto file = storage::image_upload::begin(ctx.server().data_dir());
  MUSTER_TRY(file);
  MUSTER_TRY(download(from, **file, h));
  if ((*file)->finish() != from.what.fingerprint)
    return fail(errc::refused,
                "the file from the image server does not match the expected fingerprint");
  MUSTER_TRY((*file)->keep());
  return ctx.images().fetch(where, from.what.fingerprint);
}

std::vector<std::string> known_profiles(const state_view& s, project_id in,
                                        std::vector<std::string> names) {
  const auto where = home_of(s, in, "profiles");
  std::erase_if(names, [&](const std::string& n) { return !s.find(table::profile, where, n); });
  return names;
}

status download_new_image(const context& ctx, const caller& by, const remote_image& from,
                          const image_request& w, node::operations::handle& h) {
  auto file = storage::image_upload::begin(ctx.server().data_dir());
  MUSTER_TRY(file);
  MUSTER_TRY(download(from, **file, h));
  return add_image(ctx, by, w, **file, h);
}

bool may_be_local_server(const context& ctx, bool is_trusted, const std::string& url) {
  if (is_trusted) return true;
  const auto to = server_at(url, {}, false);
  const auto members = ctx.server().local_view()->all<member>();
  return to && std::any_of(members.begin(), members.end(), [&](const member& m) {
           return tls::canonical_address(m.address) == tls::canonical_address(to->host_port);
         });
}

void apply_image_defaults(const context& ctx, const caller& by, project_id in, image_query& query) {
  const auto now = ctx.server().local_view();
  query.is_near = may_be_local_server(ctx, !by.is_restricted(), query.from.server);
  query.architecture =
      image_setting(*now, home_of(*now, in, "images"), "images.default_architecture", "");
  query.by = web_proxy_of(*now);
}

status ensure_image(const context& ctx, const caller& by, const image_query& query, project_id in,
                    const std::string& fingerprint, node::operations::handle& h) {
  const auto view = ctx.server().local_view();
  const auto where = home_of(*view, in, "images");
  const bool is_known = find_listed_image(*view, where, fingerprint).has_value();
  if (is_known && ctx.images().fetch_intact(where, fingerprint)) return ok();
  auto from = find_remote_image(query);
  MUSTER_TRY(from);
  if (from->what.fingerprint != fingerprint)
    return fail(errc::refused, "the image has changed on the image server; try again");
  if (is_known) return download_image_file(ctx, *from, where, h);
  image_request w;
  w.project = where;
  w.fingerprint = fingerprint;
  w.filename = from->what.filename;
  w.properties = from->what.properties;
  w.profiles = known_profiles(*view, in, from->what.profiles);
  if (w.profiles.empty()) w.profiles = {"default"};
  w.is_cached = true;
  w.auto_update = units::is_true(image_setting(*view, where, "images.auto_update_cached", "true"));
  w.origin = from->what.origin;
  w.is_trusted = !by.is_restricted();
  auto done = download_new_image(ctx, by, *from, w, h);
  // A concurrent request may have added the image first.
  if (!done && find_listed_image(*ctx.server().local_view(), where, fingerprint)) return ok();
  return done;
}

status copy_from_registry(const context& ctx, const caller& by, const image_query& query,
                          image_request w, node::operations::handle& h) {
  w.verifies_copies = true;
  const auto pulled = pull_from_registry(ctx, by, query, w, h);
  MUSTER_TRY(pulled);
  w.fingerprint = pulled->row.fingerprint;
  w.origin = query.from;
  const auto changed = pulled->is_new ? ok() : update_existing_image(ctx, by, pulled->row, w, h);
  return changed ? replace_logins(ctx, by, w.project, query.from) : changed;
}

status copy_image(const context& ctx, const caller& by, const remote_image& from,
                  const image_request& w, node::operations::handle& h) {
  const auto find = [&] {
    return find_listed_image(*ctx.server().local_view(), w.project, w.fingerprint);
  };
  auto is_new = false;
  if (!find()) {
    auto without_aliases = w;
    without_aliases.aliases.clear();
    auto added = download_new_image(ctx, by, from, without_aliases, h);
    // A concurrent request or an automatic update may have added the image first.
    if (!added && !find()) return added;
    is_new = added.ok();
  }
  if (!is_new) {
    if (!ctx.images().is_whole_somewhere(w.fingerprint))
      MUSTER_TRY(download_image_file(ctx, from, w.project, h));
    await_copies(ctx, w.fingerprint, [](const string_map&) {});
  }
  const auto there = find();
  if (!there)
    return fail(errc::unavailable, "the image was deleted while it was being copied; try again");
  return is_new ? add_aliases(ctx, by, w, there->head.id)
                : update_existing_image(ctx, by, *there, w, h);
}

}  // namespace muster::workflows
