#pragma once
#include "storage/driver_volumes/anchors.hpp"

/// Operations on the volumes and checkpoints of a volume driver, by the paths of their anchors.
namespace muster::storage {

/// @param prepare changes the mounted volume before it appears as `path`
/// @param config if it is empty, the keys of `set_keys_for_new_volumes` apply
status create_volume(const std::string& path, const string_map& config,
                     const std::function<status(const anchor&)>& prepare);
/// Returns the volume or checkpoint `from` if it can be cloned to `to`, which needs the same pool.
std::optional<anchor> clone_source(const std::string& from, const std::string& to);
/// @param prepare changes the clone in the given directory, before the clone appears as `to`
status clone_volume(const anchor& from, const std::string& to,
                    const std::function<status(const std::string&)>& prepare = {});

/// Like `clone_volume`, but makes a full copy if the pool's keys ask for that.
status copy_volume(const anchor& from, const std::string& to,
                   const std::function<status(const std::string&)>& prepare = {});
/// Replaces an unused clone with a full copy if the pool's keys ask for that.
status separate_from_origin(const std::string& path);

/// Stores the keys for the volumes that are created below an instance's directory. Does nothing in
/// a pool without a volume driver.
status set_keys_for_new_volumes(const std::string& directory, const string_map& config);
/// Frees the space that is reserved for the volumes in the pool's trash.
status cancel_reservations_in_trash(const volume_pool& pool);
/// Applies the driver's keys to the volume on `path`, unless they are unchanged. Does nothing in a
/// pool without a volume driver.
status configure_volume(const std::string& path, const string_map& config);

/// The attribute with a checkpoint's state.
inline constexpr const char* state_attribute = "state";
/// The attribute that says whether a checkpoint was `captured` or `received`. It is missing while
/// the checkpoint is being received.
inline constexpr const char* source_attribute = "source";

status capture_checkpoint(const anchor& of, const std::string& to);
/// Reads a stream from stdin into the checkpoint `to`, which exists only if the stream is resumed.
/// @param family the family of the stream's base
status receive_checkpoint(const std::string& to, const std::string& family,
                          const checkpoint_stream& stream);

}  // namespace muster::storage
