#pragma once
#include "schemas/basic/streams.hpp"
#include "schemas/box/requests.hpp"
#include "storage/images/image_writer.hpp"

#include <functional>

namespace muster::instances {

/// A request to create an image from an instance.
struct publish_request {
  storage::metadata_changes metadata;
  std::string compression;
  /// Receives the image file in chunks. A failure aborts the operation.
  std::function<status(std::string_view)> take;
  /// The directory of the snapshot to publish. If empty, the instance itself is published and must
  /// be stopped.
  std::string snapshot{};
  /// If set, the image is split, and this function is called between its two files.
  std::function<status()> begin_root{};
};

/// Creates images from instances, and manages the unpacked images that root disks are based on. See
/// `instance_store` for the rules on threads.
class instance_images {
public:
  instance_images() = default;
  instance_images(const instance_images&) = delete;
  instance_images& operator=(const instance_images&) = delete;
  virtual ~instance_images() = default;

  /// Creates an image from the instance.
  /// @errors errc::refused: the instance is running
  virtual status publish(const container& c, const publish_request& what) = 0;

  /// Makes the unpacked image that the local instance `from` uses available to the instance `c`
  /// too.
  virtual status provide_unpacked_image(const container& c, object_id from) = 0;
  /// Sends an unpacked image to a member that can no longer get the image file.
  virtual status send_image(const container& c,
                            const std::function<status(std::string_view)>& take) = 0;
  virtual status receive_image(const container& c, const part_source& give) = 0;
  /// Returns the fingerprints of the images that are unpacked on this member.
  [[nodiscard]] virtual std::vector<std::string> unpacked() const = 0;
  /// Removes an unpacked image, unless it is being unpacked.
  /// @param for_good true deletes the image; false moves it to the trash
  /// @param is_free tells whether the image is unused; called while unpacking of the image is
  /// blocked
  virtual void remove_unpacked(const std::string& image, bool for_good,
                               const std::function<bool()>& is_free) = 0;
  /// A callback that replaces this member's damaged or missing image file with another member's
  /// copy. It blocks the calling thread, and is set before the store is used.
  std::function<status(const std::string& image)> replace_damaged_image;
};

}  // namespace muster::instances
