#include "actors/workflows/images/image_updates.hpp"

#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/images/image_pull.hpp"
#include "actors/workflows/images/remote/registry.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"

namespace muster::workflows {

namespace {

constexpr std::uint64_t hour_ms = 3'600'000;
constexpr std::uint64_t setting_max = 1U << 20;

/// Returns the length of a day, which tests can shorten.
std::uint64_t day_ms() {
  static const char* const shorter = test_wish("MUSTER_TEST_DAY_MS");
  return shorter ? units::number(shorter, hour_ms).value_or(1) : 24 * hour_ms;
}

status move_aliases(const context& ctx, const caller& by, const image& from, const image& to) {
  for (auto alias : ctx.server().local_view()->all<image_alias>(from.head.project)) {
    if (alias.target != from.head.id) continue;
    alias.target = to.head.id;
    const auto seen = alias.head.modified;
    MUSTER_TRY(ctx.submit(by, replace_object{std::move(alias), seen}));
  }
  return ok();
}

/// Copies the old image's settings to its newer version `to`, which may already exist because it
/// was cached for an instance.
status inherit(const context& ctx, const caller& by, const image& from, image to) {
  const auto before = to;
  to.is_public = to.is_public || from.is_public;
  if (to.cached && from.cached) to.auto_update = to.auto_update || from.auto_update;
  if (to.cached && !from.cached) {
    to.cached = false;
    to.auto_update = from.auto_update;
    to.profiles = from.profiles;
    to.origin = from.origin;
    to.origin_is_trusted = from.origin_is_trusted;
  }
  if (to == before) return ok();
  const auto done = ctx.submit(by, replace_object{std::move(to), before.head.modified});
  return done ? ok() : status(done.error());
}

/// Returns whether a cached image is the one that its source alias refers to for `architecture`. An
/// alias on an Incus server, or an alias that names an architecture such as "debian/12/arm64",
/// refers to the same image whichever architecture is asked for.
bool is_cached_for(const image& cached, const std::string& architecture) {
  if (cached.architecture == architecture) return true;
  if (is_from_registry(cached.origin)) return false;
  if (cached.origin.protocol != "simplestreams") return true;
  const auto& alias = cached.origin.alias;
  return cached.fingerprint.starts_with(alias) ||
         architectures::kernel_name(alias.substr(alias.rfind('/') + 1)) == cached.architecture;
}

/// Checks that an update keeps the image's architecture, because aliases and applications switch to
/// the new image.
status check_same_architecture(const image& old, const image& next) {
  if (next.architecture.empty() || next.architecture == old.architecture) return ok();
  return fail(errc::refused, "Cannot update the image: \"" + old.origin.alias +
                                 "\" is now an image for " + next.architecture + " instead of " +
                                 old.architecture + ". Copy it as a new image");
}

/// Downloads the image that the source alias now refers to, with the old image's settings. Returns
/// its fingerprint.
result<std::string> download_newest(const context& ctx, const caller& by, const image& old,
                                    const image_query& query, node::operations::handle& h) {
  image_request w;
  w.project = old.head.project;
  w.profiles = old.profiles;
  w.is_public = old.is_public;
  w.is_cached = old.cached;
  w.auto_update = old.auto_update;
  w.last_used_ms = old.last_used_ms;
  w.origin = old.origin;
  w.is_trusted = old.origin_is_trusted;
  if (is_from_registry(old.origin)) {
    const auto pulled = pull_from_registry(ctx, by, query, w, h);
    return pulled ? result<std::string>(pulled->row.fingerprint) : pulled.error();
  }
  const auto from = find_remote_image(query);
  MUSTER_TRY(from);
  MUSTER_TRY(check_same_architecture(old, from->what));
  w.fingerprint = from->what.fingerprint;
  w.filename = from->what.filename;
  w.properties = from->what.properties;
  const auto is_here = [&] {
    return ctx.server().local_view()->find(table::image, w.project, w.fingerprint).has_value();
  };
  if (w.fingerprint != old.fingerprint && !is_here())
    if (auto come = download_new_image(ctx, by, *from, w, h); !come && !is_here())
      return come.error();
  return w.fingerprint;
}

/// Deletes an image that a newer version has replaced. An image that an application needs stays as
/// a cached image without updates, and expires when it is no longer needed.
status retire_image(const context& ctx, const caller& by, const image& old) {
  const auto s = ctx.server().local_view();
  auto kept = s->row<image>(old.head.project, old.head.id);
  if (!kept) return ok();
  const bool is_needed = is_needed_by_application(*s, *kept);
  kept->cached = true;
  kept->auto_update = false;
  const auto done = ctx.submit(by, is_needed ? command_body{replace_object{*kept, {}}}
                                             : command_body{erase_object{key_of(old), {}}});
  return done || done.error().code == errc::not_found ? ok() : status(done.error());
}

}  // namespace

bool is_unused(const state_view& s, const image& i, std::uint64_t now_ms) {
  if (!i.cached) return false;
  const auto days = units::number(
      image_setting(s, i.head.project, "images.remote_cache_expiry", "10"), setting_max);
  const auto used_ms = std::max(i.last_used_ms, i.head.created_ms);
  return days.value_or(0) != 0 && used_ms + *days * day_ms() < now_ms &&
         !is_needed_by_application(s, i);
}

bool has_restricted_source(const state_view& s, const image& i) {
  if (i.origin_is_trusted) return false;
  const auto clients = s.all<certificate>();
  // The projects that use the image are checked too, because they may differ from the project that
  // stores it.
  const auto is_restricted = [&](project_id id) {
    const auto in = s.row<project>({}, {id.value}).value_or(project{});
    return state::is_restricted(in) ||
           std::any_of(clients.begin(), clients.end(), [&](const certificate& c) {
             return c.restricted &&
                    std::find(c.projects.begin(), c.projects.end(), in.name) != c.projects.end();
           });
  };
  const auto users = users_of(s, i.head.project, "images");
  return is_restricted(i.head.project) || std::any_of(users.begin(), users.end(), is_restricted);
}

std::string image_setting(const state_view& s, project_id where, const std::string& key,
                          const std::string& otherwise) {
  std::string value;
  if (const auto p = s.row<project>({}, {where.value})) value = value_in(p->config, key);
  if (value.empty())
    value = value_in(s.only<server_config>().value_or(server_config{}).config, key);
  return value.empty() ? otherwise : value;
}

web_proxy web_proxy_of(const state_view& s) {
  const auto config = s.only<server_config>().value_or(server_config{}).config;
  return {value_in(config, "core.proxy_https"), value_in(config, "core.proxy_ignore_hosts")};
}

std::uint64_t update_hours(const state_view& s, project_id where) {
  return units::number(image_setting(s, where, "images.auto_update_interval", "6"), setting_max)
      .value_or(0);
}

result<bool> refresh_image(const context& ctx, const caller& by, const image& old,
                           node::operations::handle& h) {
  if (old.origin.server.empty())
    return fail(
        errc::not_found,
        "Image source not found: only public images that were copied by alias can be refreshed");
  const auto view = ctx.server().local_view();
  MUSTER_TRY(state::check_image_server(*view, old.head.project, old.origin.server));
  const bool is_trusted = !by.is_restricted() && !has_restricted_source(*view, old);
  const auto newest = download_newest(ctx, by, old,
                                      {old.origin,
                                       {},
                                       {},
                                       may_be_local_server(ctx, is_trusted, old.origin.server),
                                       old.architecture,
                                       web_proxy_of(*view),
                                       old.type == machine_type},
                                      h);
  MUSTER_TRY(newest);
  if (state::is_raised(*view, warning_type::image_update_failed, {}, key_of(old)))
    MUSTER_TRY(ctx.submit(by, settle_warning{warning_type::image_update_failed, {}, key_of(old)}));
  if (*newest == old.fingerprint) return false;
  const auto next = ctx.server().local_view()->by_name<image>(old.head.project, *newest);
  if (!next)
    return fail(errc::unavailable,
                "the updated image was deleted before it could replace the old image");
  MUSTER_TRY(check_same_architecture(old, *next));
  MUSTER_TRY(inherit(ctx, by, old, *next));
  MUSTER_TRY(move_aliases(ctx, by, old, *next));
  MUSTER_TRY(retire_image(ctx, by, old));
  return true;
}

std::optional<image> find_cached_image(const state_view& s, project_id where,
                                       const image_origin& from, bool of_vm,
                                       const std::string& architecture) {
  std::optional<image> found;
  if (update_hours(s, where) == 0) return found;
  s.each(table::image, where, [&](const object& o) {
    const auto& i = std::get<image>(o);
    if (i.cached && i.auto_update && i.origin == from && (i.type == machine_type) == of_vm &&
        is_cached_for(i, architecture))
      found = i;
    return !found;
  });
  return found;
}

void record_use(const context& ctx, const caller& by, project_id where,
                const std::string& fingerprint) {
  const auto view = ctx.server().local_view();
  auto i = view->by_name<image>(where, fingerprint);
  if (!i || !supports(*view, feature::image_origins)) return;
  // The time of the last use is updated at most once an hour.
  if (i->last_used_ms + hour_ms > wall_ms()) return;
  i->last_used_ms = wall_ms();
  const auto seen = i->head.modified;
  ignore_error(ctx.submit(by, replace_object{*std::move(i), seen}),
               "the next use of the image records its time");
}

}  // namespace muster::workflows
