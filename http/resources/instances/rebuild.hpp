#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Handles `incus copy --refresh`: the existing instance `i` gets the files and snapshots of the
/// instance `from`.
response refresh_instance(api& a, const request& r, const state_view& s, const instance& i,
                          const instance& from, bool with_snapshots, bool excludes_older);

}  // namespace muster::http
