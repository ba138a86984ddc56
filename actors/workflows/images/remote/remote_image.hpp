#pragma once
#include "actors/workflows/images/remote/web_server.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/images/image_files.hpp"

namespace muster::workflows {

/// A request for an image from a remote server.
struct image_query {
  /// The source; its `alias` is the image's name on that server, or a fingerprint.
  image_origin from;
  std::string secret;
  std::string project;
  /// Whether the image server may be on this host.
  bool is_near = false;
  /// Used if the image's name has no architecture; empty for this host's architecture.
  std::string architecture{};
  web_proxy by{};
  /// If the name refers to both a container image and a VM image, true selects the VM image.
  bool of_vm = false;
};
/// Parses the "source" field of a request.
/// @errors errc::bad_request
result<image_query> parse_image_query(const json_object& source);

/// An image as its server describes it.
struct remote_image {
  web_server at;
  std::vector<std::string> files;  ///< request targets: one file, or metadata and rootfs
  image what;
};
/// Looks the image up on its server. Blocks for some seconds.
/// @errors errc::bad_request for unsupported requests, errc::unavailable, errc::not_found
result<remote_image> find_remote_image(const image_query& query);
/// Downloads the image's files into `into`.
/// @param go_on called with the number of bytes received; false cancels the download
status download_image(const remote_image& from, storage::image_upload& into,
                      const std::function<bool(std::uint64_t)>& go_on);

/// Implements `find_remote_image` for simplestreams servers.
result<remote_image> find_in_streams(const web_server& at, const std::string& name,
                                     const std::string& architecture, bool of_vm);

}  // namespace muster::workflows
