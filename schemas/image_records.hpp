#pragma once
#include "schemas/tables.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// The records of images. records.hpp explains the FIELDS_ macros.
namespace muster {

/// The source that is asked for newer versions of an image.
struct image_origin {
  std::string server;  ///< URL; empty if the image has no source
  std::string protocol;
  std::string certificate;  ///< PEM; empty if a CA has signed the server's certificate
  std::string alias;
  bool operator==(const image_origin&) const = default;
};
#define FIELDS_image_origin(F) \
  F(server, Server), F(protocol, Protocol), F(certificate, Certificate), F(alias, Alias)

/// Aliases of an image that follow another source than the image, or have another setting for
/// automatic updates. See actors/workflows/images/image_followers.hpp.
struct image_follower {
  image_origin origin;
  bool origin_is_trusted = false;
  bool auto_update = false;
  std::vector<std::uint64_t> aliases{};  ///< ids
  bool operator==(const image_follower&) const = default;
};
#define FIELDS_image_follower(F)                                                        \
  F(origin, Origin), F(origin_is_trusted, OriginIsTrusted), F(auto_update, AutoUpdate), \
      F(aliases, Aliases)

struct image {
  static constexpr table where = table::image;
  record_head head;
  std::string fingerprint;
  std::string filename;
  std::string architecture;
  std::string type = "container";
  std::uint64_t size_bytes = 0;
  bool is_public = false;
  bool auto_update = false;
  bool cached = false;
  string_map properties;
  std::vector<std::string> profiles;
  std::uint64_t made_ms = 0;  ///< creation_date of the metadata
  std::uint64_t expires_ms = 0;
  std::vector<member_id> locations;  ///< the members that have verified their copy
  std::uint64_t root_at = 0;         ///< the offset of the second file of a split image, or 0
  std::uint64_t last_used_ms = 0;    ///< about when an instance was last created; 0: never
  image_origin origin;
  bool origin_is_trusted = false;    ///< an unrestricted client has named the server
  std::uint64_t unpacked_bytes = 0;  ///< 0 until a member has measured the image
  std::vector<image_follower> followers{};
  bool is_deleted = false;  ///< kept only for failovers; see schemas/listed_images.hpp
  bool operator==(const image&) const = default;
};
#define FIELDS_image(F)                                                                            \
  F(fingerprint, Fingerprint), F(filename, Filename), F(architecture, Architecture),               \
      F(type, Type), F(size_bytes, SizeBytes), F(is_public, IsPublic), F(auto_update, AutoUpdate), \
      F(cached, Cached), F(properties, Properties), F(profiles, Profiles), F(made_ms, MadeMs),     \
      F(expires_ms, ExpiresMs), F(locations, Locations), F(root_at, RootAt, second, 1),            \
      F(last_used_ms, LastUsedMs, second, 2), F(origin, Origin, second, 3),                        \
      F(origin_is_trusted, OriginIsTrusted, third, 4),                                             \
      F(unpacked_bytes, UnpackedBytes, seventh, 5), F(followers, Followers, seventh, 6),           \
      F(is_deleted, IsDeleted, seventh, 7)

struct image_alias {
  static constexpr table where = table::image_alias;
  record_head head;
  std::string name;
  std::string description;
  object_id target;
  bool operator==(const image_alias&) const = default;
};
#define FIELDS_image_alias(F) F(name, Name), F(description, Description), F(target, Target)

/// A deleted image whose files count towards a project's `limits.disk` while instances of the
/// project are based on the image.
struct deleted_image {
  std::string fingerprint;
  std::uint64_t bytes = 0;
  bool operator==(const deleted_image&) const = default;
};
#define FIELDS_deleted_image(F) F(fingerprint, Fingerprint), F(bytes, Bytes)

}  // namespace muster
