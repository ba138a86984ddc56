#include "actors/state/restrictions/image_usage.hpp"

#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/features.hpp"
#include "schemas/listed_images.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <ranges>

namespace muster::state {

namespace {

/// An instance may return from the trash, so a project also remembers some images without users.
constexpr std::size_t unused_deleted_images_max = 64;

bool counts_images(const state_view& s, const project& p) {
  return is_restricted(p) && supports(s, feature::unpacked_images);
}

/// The file's size stands in until a member has measured an image of an earlier release.
std::uint64_t counted_size_of(const image& i) { return std::max(i.unpacked_bytes, i.size_bytes); }

bool can_launch_image(const state_view& s, const project& p, const std::string& fingerprint) {
  return find_listed_image(s, home_of(s, {p.head.id.value}, "images"), fingerprint).has_value();
}

bool has_instance_of(const state_view& s, const project& p, const std::string& fingerprint,
                     object_id except = {}) {
  return std::ranges::any_of(
      s.referrers({table::image, fingerprint}, table::instance, project_id{p.head.id.value}, 2),
      [&](const row_key& key) { return key.id != except; });
}

/// Returns the size with which an image that is new to `p` counts in other projects, or 0.
std::uint64_t arriving_image_bytes(const state_view& s, const project& p,
                                   const std::string& fingerprint) {
  if (fingerprint.empty() || can_launch_image(s, p, fingerprint) ||
      std::ranges::contains(p.deleted_images, fingerprint, &deleted_image::fingerprint) ||
      has_instance_of(s, p, fingerprint))
    return 0;
  std::uint64_t bytes = 0;
  for (const auto& other : s.all<project>()) {
    const auto stored = s.by_name<image>({other.head.id.value}, fingerprint);
    if (stored && counts_towards_limit(s, other, *stored))
      bytes = std::max(bytes, counted_size_of(*stored));
    for (const auto& deleted : other.deleted_images)
      if (deleted.fingerprint == fingerprint) bytes = std::max(bytes, deleted.bytes);
  }
  return bytes;
}

void forget_oldest_unused_images(const state_view& s, project& p) {
  std::vector<deleted_image> kept;
  std::size_t unused = 0;
  for (auto& one : p.deleted_images | std::views::reverse)
    if (has_instance_of(s, p, one.fingerprint) || ++unused <= unused_deleted_images_max)
      kept.push_back(std::move(one));
  p.deleted_images.assign(kept.rbegin(), kept.rend());
}

}  // namespace

bool counts_towards_limit(const state_view& s, const project& p, const image& i) {
  if (!counts_images(s, p) || i.origin_is_trusted) return false;
  // A restricted client adds to the shared images only by a launch from an image server.
  if (i.head.project.value != p.head.id.value && !i.cached) return false;
  return i.origin.server.empty() || value_in(p.config, "restricted.images.servers").empty() ||
         !check_image_server(s, {p.head.id.value}, i.origin.server);
}

std::uint64_t counted_image_bytes(const state_view& s, const project& p, const object* next) {
  // The header of a disk can state any size, which must not make a sum overflow.
  constexpr std::uint64_t bytes_max = std::uint64_t{1} << 60;
  if (!counts_images(s, p)) return 0;
  std::uint64_t total = 0;
  const auto add = [&](std::uint64_t bytes) {
    total = std::min(bytes_max, total + std::min(bytes_max, bytes));
  };
  const auto* added = std::get_if<image>(next);
  const auto* changed = std::get_if<instance>(next);
  const auto is_used = [&](const std::string& fingerprint) {
    return (changed != nullptr && changed->image_fingerprint == fingerprint) ||
           has_instance_of(s, p, fingerprint, changed != nullptr ? changed->head.id : object_id{});
  };
  const auto home = home_of(s, {p.head.id.value}, "images");
  for (const auto& i : listed_images(s, home))
    if (counts_towards_limit(s, p, i) && (home.value == p.head.id.value || is_used(i.fingerprint)))
      add(counted_size_of(i));
  if (added != nullptr && counts_towards_limit(s, p, *added)) add(counted_size_of(*added));
  for (const auto& [fingerprint, bytes] : p.deleted_images) {
    const bool is_stored = (added != nullptr && added->fingerprint == fingerprint) ||
                           can_launch_image(s, p, fingerprint);
    if (is_used(fingerprint) && !is_stored) add(bytes);
  }
  if (changed != nullptr) add(arriving_image_bytes(s, p, changed->image_fingerprint));
  return total;
}

void remember_deleted_image(transaction& tx, const image& deleted) {
  if (deleted.is_deleted || !supports(tx, feature::unpacked_images)) return;
  for (const auto id : users_of(tx, deleted.head.project, "images")) {
    auto p = tx.row<project>({}, {id.value});
    if (!p || !counts_images(tx, *p)) continue;
    const auto before = p->deleted_images;
    std::erase_if(p->deleted_images,
                  [&](const deleted_image& one) { return one.fingerprint == deleted.fingerprint; });
    if (counts_towards_limit(tx, *p, deleted))
      p->deleted_images.push_back({deleted.fingerprint, counted_size_of(deleted)});
    else if (id == deleted.head.project && has_instance_of(tx, *p, deleted.fingerprint))
      p->deleted_images.push_back({deleted.fingerprint, 0});
    forget_oldest_unused_images(tx, *p);
    if (p->deleted_images != before) tx.put(*std::move(p));
  }
}

void remember_arriving_image(transaction& tx, const instance& next) {
  auto p = tx.row<project>({}, {next.head.project.value});
  if (!p || !counts_images(tx, *p)) return;
  const auto bytes = arriving_image_bytes(tx, *p, next.image_fingerprint);
  const bool is_exempt = has_unmeasured_image(tx, next) &&
                         tx.is_referred<image>({table::image, next.image_fingerprint});
  if (bytes == 0 && !is_exempt) return;
  forget_oldest_unused_images(tx, *p);
  p->deleted_images.push_back({next.image_fingerprint, bytes});
  tx.put(*std::move(p));
}

bool has_unmeasured_image(const state_view& s, const instance& i) {
  const auto p = s.row<project>({}, {i.head.project.value});
  return p && counts_images(s, *p) && home_of(s, i.head.project, "images") == i.head.project &&
         !i.image_fingerprint.empty() && !can_launch_image(s, *p, i.image_fingerprint) &&
         !std::ranges::contains(p->deleted_images, i.image_fingerprint,
                                &deleted_image::fingerprint);
}

}  // namespace muster::state
