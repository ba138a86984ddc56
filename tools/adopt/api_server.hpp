#pragma once
#include "actors/link/tls/https_client.hpp"
#include "schemas/json/json_reader.hpp"

namespace muster::adopt {

/// A server that implements the Incus API: the adopting member, or the source server. Calls block,
/// and fail with the server's message; a 404 becomes errc::not_found.
struct api_server {
  std::string socket;     ///< its Unix socket, if it is not reached at `address`
  std::string address{};  ///< host:port
  std::string fingerprint{};
  tls::pem_pair client{};

  /// Sends a request and returns the whole response.
  [[nodiscard]] result<json_object> request(const std::string& method, const std::string& target,
                                            const std::string& body = {}) const;
  [[nodiscard]] result<json_object> show(const std::string& target) const;
  [[nodiscard]] result<std::vector<json_object>> list(const std::string& target) const;
  /// Sends a request and waits for the operation that it starts.
  [[nodiscard]] status request_and_wait(const std::string& method, const std::string& target,
                                        const std::string& body = {}) const;
  [[nodiscard]] status await(const result<json_object>& answer) const;
  /// Like `request_and_wait`, with a body that `write` writes to a descriptor on a separate thread.
  [[nodiscard]] status upload(const std::string& target,
                              const std::function<status(int)>& write) const;
  [[nodiscard]] status download(const std::string& target, int to) const;

private:
  [[nodiscard]] result<std::shared_ptr<tls::stream>> dial() const;
};

}  // namespace muster::adopt
