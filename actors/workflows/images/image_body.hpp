#pragma once
#include "actors/workflows/images/multipart.hpp"
#include "storage/images/image_files.hpp"

#include <optional>

namespace muster::workflows {

/// Reads the body of an image upload: a single file, or a multipart form with the metadata and the
/// root file system.
class image_body {
public:
  /// Creates a reader that writes the body to `into`. Both arguments must outlive this object.
  image_body(const std::string& content_type, storage::image_upload& into);
  image_body(const image_body&) = delete;
  image_body& operator=(const image_body&) = delete;
  /// Consumes the next chunk of the body.
  /// @errors errc::bad_request, errc::too_large, errc::unavailable
  status write(std::string_view part) { return form_ ? form_->write(part) : into_.take(part); }
  /// Ends the body.
  /// @errors errc::bad_request if it is incomplete
  [[nodiscard]] status finish() const;
  /// Returns the file name that the sender gave for the root file system of a multipart upload.
  [[nodiscard]] const std::string& file_name() const { return file_name_; }

private:
  status begin(const std::string& name, const std::string& file_name);

  storage::image_upload& into_;
  int files_ = 0;
  std::string file_name_;
  std::optional<multipart_reader> form_;
};

}  // namespace muster::workflows
