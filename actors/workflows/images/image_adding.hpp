#pragma once
#include "actors/workflows/context.hpp"
#include "storage/images/image_files.hpp"

/// Creates images from local files.
namespace muster::workflows {

struct alias_request {
  std::string name;
  std::string description;
};

/// The requested settings of a new image, in addition to its metadata.
struct image_request {
  project_id project;
  std::string fingerprint;  ///< the expected fingerprint; empty accepts any
  std::string filename;
  string_map properties;  ///< added to the properties in the image's metadata
  std::vector<alias_request> aliases;
  std::vector<std::string> profiles;
  bool is_public = false;
  bool is_cached = false;  ///< the image is downloaded for an instance, not on explicit request
  bool auto_update = false;
  std::uint64_t expires_ms = 0;
  std::uint64_t made_ms = 0;  ///< creation time; 0 takes the time from the metadata
  std::uint64_t last_used_ms = 0;
  image_origin origin;
  bool is_trusted = false;  ///< an unrestricted client named the source
  /// If a registry's image exists already, its copies are read, and a lost image is replaced.
  bool verifies_copies = false;
};

/// Removes the properties whose value is empty.
void drop_empty(string_map& properties);
/// Sets the image's update source from the request, as far as the cluster's format level supports
/// those fields.
void record_origin(const state_view& s, const image_request& w, image& i);
/// Gives the image the requested aliases.
status add_aliases(const context& ctx, const caller& by, const image_request& w,
                   object_id image_id);
/// Replaces the file of an existing image with an identical file if no reachable member has an
/// intact copy. Returns whether the file was replaced.
result<bool> repair_image(const context& ctx, storage::image_upload& file);
/// Creates an image from a completely received file, and waits until it is replicated. Blocks the
/// calling thread.
status add_image(const context& ctx, const caller& by, const image_request& w,
                 storage::image_upload& file, node::operations::handle& h);

}  // namespace muster::workflows
