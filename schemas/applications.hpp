#pragma once
#include "schemas/state_view.hpp"

/// Application containers: instances of OCI images, which run one program and no system. An
/// application is a profile that says how many of them there are to be.
namespace muster {

/// Notes of an instance.
inline constexpr const char* replica_of_key = "volatile.application.profile";  ///< its id
inline constexpr const char* replica_version_key = "volatile.application.version";
inline constexpr const char* replica_leaves_key = "volatile.application.leaves";
/// starting, healthy or unhealthy
inline constexpr const char* health_key = "volatile.health";

/// @param config of an instance
inline bool is_application(const string_map& config) {
  const auto type = config.find("image.type");
  return type != config.end() && type->second == "oci";
}

/// As a shell would take them apart, without replacing anything. None: a quote does not end.
std::optional<std::vector<std::string>> split_command(std::string_view line);
/// One line, whatever they hold.
std::string join_command(const std::vector<std::string>& words);

/// An instance gets what its image says of program, user, folder and environment, unless it or a
/// profile says otherwise.
void take_from_image(const state_view& s, instance& i);
/// What it has got so goes, before it gets another image.
void give_back_to_image(string_map& config);

/// What an image of it has to say to run as it does; nothing if it is no application container.
string_map properties_of_application(const string_map& config);

/// What `oci.healthcheck` and the keys behind it say.
struct health_check {
  enum class way : unsigned char { tcp, http, command };
  way by = way::command;
  unsigned port = 0;
  std::string path{};
  std::vector<std::string> command{};
  std::uint64_t every_s = 10;
  std::uint64_t patience_s = 5;
  std::uint64_t retries = 3;
  std::uint64_t start_s = 60;  ///< for so long it may fail before its first success
  bool operator==(const health_check&) const = default;
};
/// None: it has none, or it is damaged.
std::optional<health_check> health_check_of(const string_map& config);

/// Those that were made for it.
std::vector<instance> replicas_of(const state_view& s, const profile& application);
/// Whether it runs and is well, as far as the records know.
bool is_serving(const state_view& s, const instance& i);
/// Backends that are called @PROFILE or @PROJECT/PROFILE become the replicas that serve on that
/// network, each under the same name.
load_balancer with_replicas(const state_view& s, load_balancer b);
inline bool names_application(const balancer_backend& b) {
  return b.target_address.starts_with('@');
}

}  // namespace muster
