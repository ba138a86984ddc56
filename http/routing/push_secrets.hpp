#pragma once
#include "actors/workflows/images/image_adding.hpp"
#include "http/routing/api.hpp"

/// Secrets with which another server, which this cluster does not trust, pushes one image and
/// awaits the result. Only the member that has issued a secret knows it.
namespace muster::http {

struct push_permit {
  std::string path;  ///< of the only request that the secret allows
  std::string project;
  caller rights;  ///< of the client that has asked for the push
  workflows::caller by;
  workflows::image_request image;
};

class push_secrets {
public:
  /// Returns the secret, which is valid for ten minutes.
  result<std::string> issue(push_permit permit);
  /// Returns the permit of the request's secret, and invalidates the secret.
  std::optional<push_permit> redeem(const request& r);
  /// Returns the rights that the request has by its secret, if it has a valid one.
  [[nodiscard]] std::optional<caller> rights_of(const request& r) const;

private:
  /// The key is the secret's hash, so the time of a lookup reveals nothing.
  storage::shared_map<std::string, push_permit> permits_{std::chrono::minutes(10)};
};

}  // namespace muster::http
