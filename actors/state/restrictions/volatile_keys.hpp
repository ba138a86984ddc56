#pragma once
#include "schemas/records.hpp"

/// Classifies the `volatile.*` keys of an instance, which the server stores among the user's keys.
namespace muster::state {

enum class volatile_scope : unsigned char {
  none,           ///< the key is not volatile, or users may write it, as in Incus
  follows_files,  ///< the key follows the files to copies, snapshots and restores
  instance_only,  ///< the key describes only this instance in its current state
  unknown,        ///< the server writes no key of this name
};
volatile_scope volatile_scope_of(std::string_view key);
/// Fingerprint of the image that an instance was created from, if that image was on another server.
constexpr const char* base_image_key = "volatile.base_image";
/// Returns whether a key keeps its meaning on another server. All non-volatile keys do.
bool is_portable_key(std::string_view key);

/// Returns the instance `now` restored to the snapshot `then`. The instance keeps its storage pool,
/// and the volatile keys whose scope is `instance_only`.
instance restored(instance now, const instance& then);

}  // namespace muster::state
