#pragma once
#include "actors/link/tls/https_client.hpp"
#include "actors/workflows/images/remote/web_proxy.hpp"

#include <string>

namespace muster::workflows {

/// A server from which image files are downloaded.
struct web_server {
  std::string host_port;
  std::string path;  ///< prefix of all request targets, without a trailing slash
  /// The pinned certificate fingerprint; if empty, the CA and the host name are verified.
  std::string pin;
  bool may_be_local = false;  ///< the server may be this host, or link-local
  web_proxy by{};
};

/// Builds a server description from its URL.
/// @param certificate PEM, or empty
/// @errors errc::bad_request
result<web_server> server_at(const std::string& url, const std::string& certificate,
                             bool may_be_near);

/// Connects to the server and verifies its identity.
/// @errors errc::unavailable
result<std::shared_ptr<tls::stream>> connect_to_server(const web_server& where);

/// Sends one request, following a few redirects. The response is untrusted, and must not be shown
/// to users.
/// @errors errc::not_found, errc::unavailable
result<tls::http_response> request_from_server(
    const web_server& where, const std::string& target, const tls::http_options& how,
    const std::string& method = "GET", const std::map<std::string, std::string>& headers = {});

}  // namespace muster::workflows
