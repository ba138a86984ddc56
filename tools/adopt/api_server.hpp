#pragma once
#include "actors/link/tls/https_client.hpp"
#include "schemas/json/json_reader.hpp"

namespace muster::adopt {

/// A client for a server that implements the Incus API: the local member, or the source server of
/// the import. Calls block the calling thread, and fail with the server's message. A 404 becomes
/// errc::not_found.
struct api_server {
  std::string socket;     ///< the path of the server's Unix socket; empty to use `address`
  std::string address{};  ///< the server's HTTPS address, as HOST:PORT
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
  /// Sends a POST request with a streamed body, and waits for the operation that it starts. `write`
  /// runs on a separate thread, and writes the body to the descriptor that it is given.
  [[nodiscard]] status upload(const std::string& target,
                              const std::function<status(int)>& write) const;
  [[nodiscard]] status download(const std::string& target, int to) const;

private:
  [[nodiscard]] result<std::shared_ptr<tls::stream>> dial() const;
};

}  // namespace muster::adopt
