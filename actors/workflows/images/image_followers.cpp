#include "actors/workflows/images/image_followers.hpp"

#include "actors/workflows/images/remote/registry.hpp"
#include "schemas/features.hpp"

#include <algorithm>
#include <utility>

namespace muster::workflows {

namespace {

bool has_same_settings(const image_follower& a, const image_follower& b) {
  return is_same_source(a.origin, b.origin) && a.auto_update == b.auto_update;
}

image_follower settings_of(const image& i) {
  return {i.origin, i.origin_is_trusted, i.auto_update};
}

}  // namespace

bool is_same_source(const image_origin& a, const image_origin& b) {
  return a.protocol == b.protocol && a.alias == b.alias &&
         without_password(a.server) == without_password(b.server);
}

image_follower own_settings_of(const state_view& s, const image& i) {
  auto own = settings_of(i);
  for (const auto& alias : s.all<image_alias>(i.head.project))
    if (alias.target == i.head.id && std::ranges::none_of(i.followers, [&](const auto& other) {
          return std::ranges::contains(other.aliases, alias.head.id.value);
        }))
      own.aliases.push_back(alias.head.id.value);
  return own;
}

image with_settings(image i, const image_follower& settings) {
  i.origin = settings.origin;
  i.origin_is_trusted = settings.origin_is_trusted;
  i.auto_update = settings.auto_update;
  return i;
}

void add_follower(image& i, const image_follower& added) {
  const auto same = std::ranges::find_if(
      i.followers, [&](const auto& other) { return has_same_settings(other, added); });
  if (same == i.followers.end()) {
    i.followers.push_back(added);
    return;
  }
  for (const auto id : added.aliases)
    if (!std::ranges::contains(same->aliases, id)) same->aliases.push_back(id);
}

void remove_follower(image& i, const image_follower& removed) {
  std::erase_if(i.followers, [&](const auto& other) { return has_same_settings(other, removed); });
}

bool has_automatic_updates(const image& i) {
  return i.auto_update || std::ranges::any_of(i.followers, &image_follower::auto_update);
}

void set_automatic_updates(image& i, bool is_on) {
  if (has_automatic_updates(i) == is_on) return;
  i.auto_update = is_on;
  for (auto follower : std::exchange(i.followers, {})) {
    follower.auto_update = is_on;
    add_follower(i, follower);
  }
}

image inherited(const state_view& s, const image& old, const std::vector<std::uint64_t>& aliases,
                image next) {
  next.is_public = next.is_public || old.is_public;
  auto settings = settings_of(old);
  settings.aliases = aliases;
  if (old.cached && aliases.empty()) {  // nobody has asked for the old image by name
    next.auto_update = next.auto_update || (next.cached && old.auto_update);
    return next;
  }
  if (next.cached) {
    next.cached = old.cached;
    next.profiles = old.profiles;
    return with_settings(std::move(next), settings);
  }
  if (has_same_settings(settings, settings_of(next))) return next;
  if (supports(s, feature::intact_image_copies))
    add_follower(next, settings);
  else if (old.auto_update && !next.auto_update)
    next = with_settings(std::move(next), settings);
  return next;
}

}  // namespace muster::workflows
