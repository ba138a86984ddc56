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

/// Returns the secret, which is valid for ten minutes.
result<std::string> issue_push_secret(push_permit permit);
/// Returns the permit of the request's secret, and invalidates the secret.
std::optional<push_permit> redeem_push_secret(const request& r);
/// Returns the rights that the request has by its secret, if it has a valid one.
std::optional<caller> rights_by_push_secret(const request& r);

}  // namespace muster::http
