#pragma once
#include "schemas/state_view.hpp"

/// Application containers: instances of OCI images, which run a single program instead of an init
/// system.
namespace muster {

/// Instance key with the result of the health check: starting, healthy or unhealthy.
inline constexpr const char* health_key = "volatile.health";

/// Returns whether an instance's configuration is that of an application container.
inline bool is_application(const string_map& config) {
  const auto type = config.find("image.type");
  return type != config.end() && type->second == "oci";
}

/// Splits a command line as a shell does, without expansions. Returns nothing if a quote is not
/// closed.
std::optional<std::vector<std::string>> split_command(std::string_view line);
/// Joins the words into a single command line, quoted so that `split_command` returns the same
/// words.
std::string join_command(const std::vector<std::string>& words);

/// Instance key that lists the volume paths of earlier images, whose data rebuilds have preserved.
inline constexpr const char* carried_volumes_key = "volatile.image.volumes";
/// Returns the paths whose data a rebuild preserves: the volumes that the current image and earlier
/// images declare.
std::vector<std::string> image_volumes_of(const string_map& config);

/// Returns the configuration keys that an application container inherits from its image: program,
/// user, working directory, environment and health check. They form the lowest layer of the
/// expanded configuration, so profiles override them.
string_map image_layer_of(const string_map& config);
/// Returns the keys inherited from the image that neither a profile nor the instance overrides. The
/// API shows these keys in the instance's configuration.
string_map inherited_from_image(const state_view& s, const instance& i);
/// Removes the unchanged keys inherited from the image from a configuration that a client has
/// written back. If the client has left out an environment variable of the image, the instance
/// stops inheriting that variable.
void drop_inherited(const state_view& s, const instance& before, string_map& written);
/// Copies the keys inherited from the image into the instance's own configuration, as long as the
/// cluster may have members of an earlier release, which need the keys there.
void copy_image_layer(const state_view& s, instance& i);
/// Removes the keys that `copy_image_layer` has copied from the image. Called before the instance
/// gets another image.
void remove_image_layer_copies(string_map& config);

/// Returns the properties that an image published from this container needs in order to run the
/// same way; empty if the container is not an application container.
string_map properties_of_application(const string_map& config);

/// A health check, parsed from `oci.healthcheck` and its subkeys.
struct health_check {
  enum class method : unsigned char { tcp, http, command };
  method by = method::command;
  unsigned port = 0;
  std::string path{};
  std::vector<std::string> command{};
  std::uint64_t interval_s = 10;
  std::uint64_t timeout_s = 5;
  std::uint64_t retries = 3;
  std::uint64_t start_s = 60;  ///< grace period for failures before the first success
  bool operator==(const health_check&) const = default;
};
/// Returns the configured health check, or nothing if there is none. A check that comes from the
/// image uses Docker's default timings.
std::optional<health_check> health_check_of(const string_map& config);
/// Returns the readiness check that `oci.readiness` configures, or nothing if there is none.
std::optional<health_check> readiness_check_of(const string_map& config);

/// A file to create in an application container, as the keys `oci.files.NAME.*` describe it.
struct configured_file {
  std::string name;
  std::string path;
  unsigned mode = 0;
  std::string content;
};
inline constexpr std::string_view file_key_prefix = "oci.files.";
/// Parses the `oci.files.NAME.*` keys into a list of files.
/// @errors errc::bad_request, naming the key
result<std::vector<configured_file>> configured_files_of(const string_map& config);

}  // namespace muster
