#pragma once
#include "actors/state/transaction.hpp"

/// The disk space of images that counts towards `limits.disk` of a restricted project. An image
/// counts once, at its unpacked size, while the project stores the image or has instances that are
/// based on it.
namespace muster::state {

/// Returns whether an image that the project stores counts. A download does not count if the
/// operator has chosen its server.
bool counts_towards_limit(const state_view& s, const project& p, const image& i);
/// Returns the bytes of all images that count.
/// @param next a new image, or a new or changed instance, which counts as if it were stored
std::uint64_t counted_image_bytes(const state_view& s, const project& p,
                                  const object* next = nullptr);

/// Records the size of an image that is being deleted in its project.
void remember_deleted_image(transaction& tx, const image& deleted);
/// Lets an image count in the project of an instance that has brought the image's files from
/// another project. Must be called before the instance is stored.
void remember_arriving_image(transaction& tx, const instance& next);
/// Returns whether the instance's image has to count, but was deleted before its project counted
/// images. Only the instance's member can then tell the size.
bool has_unmeasured_image(const state_view& s, const instance& i);

}  // namespace muster::state
