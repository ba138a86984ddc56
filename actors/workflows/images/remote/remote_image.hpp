#pragma once
#include "actors/workflows/images/remote/web_server.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/images/image_files.hpp"

namespace muster::workflows {

/// Which image of which server is wanted.
struct image_quest {
  image_origin from;  ///< alias: its name there, or a fingerprint
  std::string secret;
  std::string project;
  bool is_near = false;        ///< the server may be this machine
  std::string architecture{};  ///< of images whose name says none; empty: this machine's
  web_proxy by{};
  bool of_machine = false;  ///< where a name stands for an image of each type
};
/// What a request's "source" asks for. @errors errc::bad_request
result<image_quest> read_quest(const json_object& source);

/// An image as its server describes it.
struct remote_image {
  web_server at;
  std::vector<std::string> files;  ///< targets: one, or those of metadata and root
  image what;
};
/// Asks the server. Blocks for some seconds. @errors errc::bad_request for what is not supported,
/// errc::unavailable, errc::not_found
result<remote_image> find_remote_image(const image_quest& quest);
/// @param go_on asked with the bytes that have come; false ends it
status download_image(const remote_image& from, storage::image_upload& into,
                      const std::function<bool(std::uint64_t)>& go_on);

/// For `find_remote_image`: servers that publish lists of files.
result<remote_image> find_in_streams(const web_server& at, const std::string& name,
                                     const std::string& architecture, bool of_machine);

}  // namespace muster::workflows
