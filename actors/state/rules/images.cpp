#include "actors/state/rules/images.hpp"

#include "schemas/application_replicas.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"

namespace muster::state {

namespace {

/// Returns whether a failover would recreate an instance from the image.
bool is_needed_for_failover(const state_view& s, const image& i) {
  for (const auto& key : s.referrers({table::image, i.fingerprint}, table::instance))
    if (home_of(s, key.project, "images") == i.head.project &&
        replica_policy_of(s, std::get<instance>(*s.get(key))).healing == "recreate")
      return true;
  return false;
}

}  // namespace

status may_create_image(const state_view& s, const object& row) {
  const auto& added = std::get<image>(row);
  if (!supports(s, feature::unpacked_images)) return ok();
  for (const auto& other : s.referring<image>({table::image, added.fingerprint}))
    if (other.root_at != added.root_at)
      return fail(
          errc::conflict,
          "Cannot add image " + added.fingerprint.substr(0, 12) +
              ": another project has the same bytes, divided differently into metadata and "
              "root file system. Pack the image again, so that it gets another fingerprint");
  return ok();
}

status may_erase_image(const state_view& s, const object& row) {
  const auto& i = std::get<image>(row);
  if (supports(s, feature::application_revisions) && is_needed_by_application(s, i, 1))
    return fail(errc::bad_request,
                "Cannot delete image " + i.fingerprint.substr(0, 12) +
                    ": an application runs it, or keeps it for an undo. See \"muster app "
                    "history\", or set application.replicas=0 first");
  return ok();
}

std::optional<image> image_kept_after_deletion(const state_view& s, const object& row) {
  const auto* i = std::get_if<image>(&row);
  if (i == nullptr || !supports(s, feature::unpacked_images) || !is_needed_for_failover(s, *i))
    return std::nullopt;
  auto kept = *i;
  kept.is_deleted = kept.cached = true;
  kept.is_public = kept.auto_update = false;
  kept.profiles.clear();
  kept.followers.clear();
  return kept;
}

bool is_image_needed(const state_view& s, const image& i) {
  return is_needed_by_application(s, i) || is_needed_for_failover(s, i);
}

}  // namespace muster::state
