#include "actors/workflows/images/image_updates.hpp"

#include "actors/images/fetcher.hpp"
#include "actors/images/image_places.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/rules/images.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/images/image_copies.hpp"
#include "actors/workflows/images/image_followers.hpp"
#include "actors/workflows/images/image_pull.hpp"
#include "actors/workflows/images/remote/registry.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/listed_images.hpp"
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

status move_aliases(const context& ctx, const caller& by, const image& from,
                    const std::vector<std::uint64_t>& ids, const image& to) {
  for (const auto id : ids) {
    auto alias = ctx.server().local_view()->row<image_alias>(from.head.project, {id});
    if (!alias || alias->target != from.head.id) continue;
    alias->target = to.head.id;
    const auto seen = alias->head.modified;
    MUSTER_TRY(ctx.submit(by, replace_object{*std::move(alias), seen}));
  }
  return ok();
}

constexpr int image_change_attempts_max = 10;

/// Gives the newer version `next` the settings of `old`, and the aliases with these ids.
status pass_on_aliases(const context& ctx, const caller& by, const image& old,
                       const std::vector<std::uint64_t>& aliases, const image& next) {
  MUSTER_TRY(change_image(ctx, by, next, [&](image& i) {
    i = inherited(*ctx.server().local_view(), old, aliases, i);
  }));
  return move_aliases(ctx, by, old, aliases, next);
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

/// One refresh of an image.
struct image_refresh {
  const context& ctx;
  const caller& by;
  node::operations::handle& h;
  bool is_automatic = false;
  bool has_changed = false;  ///< a newer version was installed, or a lost file was downloaded

  [[nodiscard]] result<image_query> query_for(const image& old) const {
    const auto view = ctx.server().local_view();
    MUSTER_TRY(state::check_image_server(*view, old.head.project, old.origin.server));
    const bool is_trusted = !by.is_restricted() && !has_restricted_source(*view, old);
    return image_query{old.origin,
                       {},
                       {},
                       may_be_local_server(ctx, is_trusted, old.origin.server),
                       old.architecture,
                       web_proxy_of(*view),
                       old.type == machine_type};
  }

  /// Downloads the file of an existing image if no member has an intact copy. An automatic update
  /// does not download a file that is merely on an offline member.
  status repair(const remote_image& from, project_id where) {
    const auto& fingerprint = from.what.fingerprint;
    if (!ctx.images().is_whole_somewhere(fingerprint) &&
        (!is_automatic || images::is_lost(*ctx.server().local_view(), fingerprint))) {
      MUSTER_TRY(download_image_file(ctx, from, where, h));
      has_changed = true;
    }
    if (!is_automatic) await_copies(ctx, fingerprint, [](const string_map&) {});
    return ok();
  }

  /// Downloads the image that the source alias now refers to, with the old image's settings.
  /// Returns its fingerprint.
  result<std::string> download_newest(const image& old) {
    const auto query = query_for(old);
    MUSTER_TRY(query);
    image_request w;
    w.project = old.head.project;
    w.profiles = old.profiles;
    w.is_public = old.is_public;
    w.is_cached = old.cached;
    w.auto_update = old.auto_update;
    w.last_used_ms = old.last_used_ms;
    w.origin = old.origin;
    w.is_trusted = old.origin_is_trusted;
    w.verifies_copies = true;
    if (is_from_registry(old.origin)) {
      const auto pulled = pull_from_registry(ctx, by, *query, w, h);
      MUSTER_TRY(pulled);
      has_changed = has_changed || pulled->is_repaired;
      return pulled->row.fingerprint;
    }
    const auto from = find_remote_image(*query);
    MUSTER_TRY(from);
    MUSTER_TRY(check_same_architecture(old, from->what));
    w.fingerprint = from->what.fingerprint;
    w.filename = from->what.filename;
    w.properties = from->what.properties;
    const auto is_here = [&] {
      return find_listed_image(*ctx.server().local_view(), w.project, w.fingerprint).has_value();
    };
    if (is_here())
      MUSTER_TRY(repair(*from, w.project));
    else if (w.fingerprint != old.fingerprint)
      if (auto come = download_new_image(ctx, by, *from, w, h); !come && !is_here())
        return come.error();
    return w.fingerprint;
  }

  /// Downloads the lost file of an older version that stays, if its server still offers the file.
  status repair_older_version(const image& old) {
    if (is_from_registry(old.origin) ||
        !ctx.server().local_view()->row<image>(old.head.project, old.head.id) ||
        ctx.images().is_whole_somewhere(old.fingerprint))
      return ok();
    auto query = query_for(old);
    MUSTER_TRY(query);
    query->from.alias = old.fingerprint;
    const auto from = find_remote_image(*query);
    MUSTER_TRY(from);
    if (from->what.fingerprint != old.fingerprint)
      return fail(errc::not_found, "its server no longer offers that version");
    return repair(*from, old.head.project);
  }

  /// Updates the aliases of a follower; without a follower, updates the image itself.
  status follow(const image& stored, const image_follower* follower) {
    auto old = follower != nullptr ? with_settings(stored, *follower) : stored;
    const auto newest = download_newest(old);
    MUSTER_TRY(newest);
    if (*newest == old.fingerprint) return ok();
    const auto next = find_listed_image(*ctx.server().local_view(), old.head.project, *newest);
    if (!next)
      return fail(errc::unavailable,
                  "the updated image was deleted before it could replace the old image");
    MUSTER_TRY(check_same_architecture(old, *next));
    if (follower == nullptr) {
      MUSTER_TRY(replace_image(ctx, by, old, *next));
    } else {
      MUSTER_TRY(pass_on_aliases(ctx, by, old, follower->aliases, *next));
      MUSTER_TRY(change_image(ctx, by, old, [&](image& i) { remove_follower(i, *follower); }));
    }
    has_changed = true;
    const auto repaired = repair_older_version(old);
    if (repaired) return ok();
    return fail(repaired.error().code,
                "The newer version " + newest->substr(0, 12) +
                    " is installed, but the file of this version is still lost: " +
                    repaired.error().detail +
                    ". Import the file again, or rebuild the instances that need this version");
  }
};

}  // namespace

status change_image(const context& ctx, const caller& by, const image& of,
                    const std::function<void(image&)>& change) {
  for (int attempt = 1;; ++attempt) {
    const auto before = ctx.server().local_view()->row<image>(of.head.project, of.head.id);
    if (!before) return ok();
    auto next = *before;
    change(next);
    if (next == *before) return ok();
    const auto done = ctx.submit(by, replace_object{std::move(next), before->head.modified});
    if (done) return ok();
    if (done.error().code != errc::changed || attempt == image_change_attempts_max)
      return done.error();
  }
}

result<bool> delete_image_if(
    const context& ctx, const caller& by, const image& of,
    const std::function<bool(const state_view&, const image&)>& is_unwanted) {
  for (int attempt = 1;; ++attempt) {
    const auto s = ctx.server().local_view();
    const auto now = s->row<image>(of.head.project, of.head.id);
    if (!now) return true;
    if (!is_unwanted(*s, *now)) return false;
    const auto done = ctx.submit(by, erase_object{key_of(*now), now->head.modified});
    if (done || done.error().code == errc::not_found) return true;
    if (done.error().code != errc::changed || attempt == image_change_attempts_max)
      return done.error();
  }
}

status replace_image(const context& ctx, const caller& by, const image& old, const image& next) {
  const auto s = ctx.server().local_view();
  const auto now = s->row<image>(old.head.project, old.head.id);
  if (!now) return ok();
  MUSTER_TRY(pass_on_aliases(ctx, by, *now, own_settings_of(*s, *now).aliases, next));
  const auto is_gone = delete_image_if(ctx, by, old, [](const state_view& view, const image& i) {
    return i.followers.empty() && !state::is_image_needed(view, i);
  });
  MUSTER_TRY(is_gone);
  if (*is_gone) return ok();
  return change_image(ctx, by, old, [](image& i) {
    if (i.followers.empty()) {
      i.cached = true;
      i.auto_update = false;
    } else {
      i = with_settings(i, i.followers.front());
      i.followers.erase(i.followers.begin());
    }
  });
}

bool is_unused(const state_view& s, const image& i, std::uint64_t now_ms) {
  if (i.is_deleted) return !state::is_image_needed(s, i);
  if (!i.cached) return false;
  const auto days = units::number(
      image_setting(s, i.head.project, "images.remote_cache_expiry", "10"), setting_max);
  const auto used_ms = std::max(i.last_used_ms, i.head.created_ms);
  return days.value_or(0) != 0 && used_ms + *days * day_ms() < now_ms &&
         !state::is_image_needed(s, i);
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
                           node::operations::handle& h, bool is_automatic) {
  if (old.origin.server.empty() && old.followers.empty())
    return fail(
        errc::not_found,
        "Image source not found: only public images that were copied by alias can be refreshed");
  image_refresh refresh{ctx, by, h, is_automatic};
  auto outcome = ok();
  const auto follow = [&](const image_follower* follower) {
    if (auto done = refresh.follow(old, follower); !done) outcome = std::move(done);
  };
  for (const auto& follower : old.followers)
    if (follower.auto_update || !is_automatic) follow(&follower);
  if (!old.origin.server.empty() && (old.auto_update || !is_automatic)) follow(nullptr);
  MUSTER_TRY(outcome);
  if (state::is_raised(*ctx.server().local_view(), warning_type::image_update_failed, {},
                       key_of(old)))
    MUSTER_TRY(ctx.submit(by, settle_warning{warning_type::image_update_failed, {}, key_of(old)}));
  return refresh.has_changed;
}

std::optional<image> find_cached_image(const state_view& s, project_id where,
                                       const image_origin& from, bool of_vm,
                                       const std::string& architecture) {
  std::optional<image> found;
  if (update_hours(s, where) == 0) return found;
  s.each(table::image, where, [&](const object& o) {
    const auto& i = std::get<image>(o);
    if (i.cached && i.auto_update && i.origin == from && (i.type == machine_type) == of_vm &&
        is_cached_for(i, architecture) && !images::is_lost(s, i.fingerprint))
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
