#pragma once
#include "schemas/state_view.hpp"

#include <optional>
#include <string_view>
#include <vector>

/// The images that clients see. A deleted image keeps its record while a failover needs its file.
namespace muster {

/// Returns false for the record of a deleted image, and true for any other object.
inline bool is_listed(const object& row) {
  const auto* i = std::get_if<image>(&row);
  return i == nullptr || !i->is_deleted;
}

inline std::optional<image> find_listed_image(const state_view& s, project_id where,
                                              std::string_view fingerprint) {
  auto found = s.by_name<image>(where, fingerprint);
  return found && found->is_deleted ? std::nullopt : found;
}

inline std::vector<image> listed_images(const state_view& s, project_id where) {
  auto all = s.all<image>(where);
  std::erase_if(all, [](const image& i) { return i.is_deleted; });
  return all;
}

}  // namespace muster
