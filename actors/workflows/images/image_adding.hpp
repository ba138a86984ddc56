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
  std::string fingerprint;  ///< expected fingerprint; empty: any
  std::string filename;
  string_map properties;  ///< added to those of the metadata
  std::vector<alias_request> aliases;
  std::vector<std::string> profiles;
  bool is_public = false;
  bool is_cached = false;  ///< downloaded for an instance, not on request
  bool auto_update = false;
  std::uint64_t expires_ms = 0;
  std::uint64_t made_ms = 0;  ///< creation time; 0: from the metadata
  std::uint64_t last_used_ms = 0;
  image_origin origin;
  bool is_trusted = false;  ///< an unrestricted client named the source
};

/// Removes the properties whose value is empty.
void drop_empty(string_map& properties);
/// Records the image's update source, as far as all members support that record.
void record_origin(const state_view& s, const image_request& w, image& i);
/// Gives the image the requested aliases.
status add_aliases(const context& ctx, const caller& by, const image_request& w,
                   object_id image_id);
/// Creates an image from a completely received file, and waits until it is replicated. Blocks.
status add_image(const context& ctx, const caller& by, const image_request& w,
                 storage::image_upload& file, node::operations::handle& h);

}  // namespace muster::workflows
