#pragma once
#include "actors/instances/container.hpp"
#include "http/routing/api.hpp"

namespace muster::http {

/// Returns the current record of the instance that another member's request refers to.
result<instance> arrival_in(api& a, const request& r);
/// Returns whether the instance has changed its member or was deleted since `before` was read.
bool has_moved_or_is_deleted(api& a, const instance& before);
/// Returns whether the request's incoming files are a full copy or an overlay on an image.
instances::layout layout_in(const request& r);

}  // namespace muster::http
