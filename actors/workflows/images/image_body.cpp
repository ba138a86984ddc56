#include "actors/workflows/images/image_body.hpp"

namespace muster::workflows {

image_body::image_body(const std::string& content_type, storage::image_upload& into) : into_(into) {
  if (!multipart_reader::is_multipart(content_type)) return;
  // The part of the qcow2 magic number that has not arrived yet, while the start of a VM disk is
  // being checked.
  const auto to_come = std::make_shared<std::string_view>();
  const auto begin_file = [this, to_come](const std::string& name, const std::string& file) {
    if (name == storage::disk_name) *to_come = "QFI\xfb";
    return begin(name, file);
  };
  const auto take_part = [this, to_come](std::string_view part) {
    const auto first = part.substr(0, to_come->size());
    if (!to_come->starts_with(first)) return storage::check_disk_head({});
    to_come->remove_prefix(first.size());
    return into_.take(part);
  };
  form_.emplace(content_type, multipart_reader::sink{begin_file, take_part});
}

status image_body::begin(const std::string& name, const std::string& file_name) {
  const bool is_root = name == "rootfs" || name == storage::disk_name;
  if (files_ == 0 ? name != "metadata" : !is_root || files_ == 2)
    return fail(errc::bad_request, "Invalid multipart image");
  if (++files_ == 1) return ok();
  file_name_ = file_name;
  into_.begin_root();
  return ok();
}

status image_body::finish() const {
  if (!form_) return ok();
  MUSTER_TRY(form_->finish());
  return files_ == 2 ? ok() : status(fail(errc::bad_request, "Invalid multipart image"));
}

}  // namespace muster::workflows
