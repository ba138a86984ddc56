#pragma once
#include "schemas/state_view.hpp"

/// Application containers: instances of OCI images, which run one program and no system.
namespace muster {

/// Instance key: starting, healthy or unhealthy.
inline constexpr const char* health_key = "volatile.health";

/// Returns whether an instance's configuration is that of an application container.
inline bool is_application(const string_map& config) {
  const auto type = config.find("image.type");
  return type != config.end() && type->second == "oci";
}

/// Splits a command line as a shell does, without expansions. Returns nothing if a quote is not
/// closed.
std::optional<std::vector<std::string>> split_command(std::string_view line);
/// Joins the words into a single line, whatever characters they contain.
std::string join_command(const std::vector<std::string>& words);

/// The volumes of earlier images, which rebuilds have carried over.
inline constexpr const char* carried_volumes_key = "volatile.image.volumes";
/// Returns the paths that a rebuild carries over: the volumes of the image and of earlier images.
std::vector<std::string> image_volumes_of(const string_map& config);

/// Returns the keys that the image of an application container sets: program, user, working
/// directory, environment and health check. Profiles override them.
string_map image_layer_of(const string_map& config);
/// Returns the keys of the image layer that neither a profile nor the instance overrides. The API
/// shows them in the instance's configuration.
string_map inherited_from_image(const state_view& s, const instance& i);
/// Takes those keys out of a configuration that a client has written back. An environment variable
/// of the image that the client has left out is removed from the image layer.
void drop_inherited(const state_view& s, const instance& before, string_map& written);
/// Copies the image layer into the instance while members of an earlier release need it there.
void copy_image_layer(const state_view& s, instance& i);
/// Removes those copies, before the instance gets another image.
void remove_image_layer_copies(string_map& config);

/// Returns the properties that an image of this container needs in order to run the same way; empty
/// if it is not an application container.
string_map properties_of_application(const string_map& config);

/// The values of `oci.healthcheck` and its subkeys.
struct health_check {
  enum class method : unsigned char { tcp, http, command };
  method by = method::command;
  unsigned port = 0;
  std::string path{};
  std::vector<std::string> command{};
  std::uint64_t every_s = 10;
  std::uint64_t patience_s = 5;
  std::uint64_t retries = 3;
  std::uint64_t start_s = 60;  ///< grace period for failures before the first success
  bool operator==(const health_check&) const = default;
};
/// Returns the health check, or nothing if there is none. The check of an image has Docker's
/// defaults.
std::optional<health_check> health_check_of(const string_map& config);
/// Returns the check of `oci.readiness`, or nothing.
std::optional<health_check> readiness_check_of(const string_map& config);

/// A file from the keys `oci.files.NAME.*`.
struct configured_file {
  std::string name;
  std::string path;
  unsigned mode = 0;
  std::string content;
};
inline constexpr std::string_view file_key_prefix = "oci.files.";
/// Parses all keys of such files. @errors errc::bad_request, naming the key
result<std::vector<configured_file>> configured_files_of(const string_map& config);

}  // namespace muster
