#pragma once
#include "actors/link/tls/https_client.hpp"
#include "schemas/json/json_reader.hpp"

namespace muster::adopt {

/// A server that speaks Incus's API: the member that adopts, or the one that things come from.
/// Calls block, and fail with the server's words; errc::not_found is its 404.
struct api_server {
  std::string socket;     ///< its unix socket; or
  std::string address{};  ///< host:port,
  std::string fingerprint{};
  tls::pem_pair client{};

  /// The whole answer.
  [[nodiscard]] result<json_object> ask(const std::string& method, const std::string& target,
                                        const std::string& body = {}) const;
  [[nodiscard]] result<json_object> show(const std::string& target) const;
  [[nodiscard]] result<std::vector<json_object>> list(const std::string& target) const;
  /// Also waits for the operation that it begins.
  [[nodiscard]] status carry_out(const std::string& method, const std::string& target,
                                 const std::string& body = {}) const;
  [[nodiscard]] status await(const result<json_object>& answer) const;
  /// The same with a body that `write` writes to a descriptor, on a thread of its own.
  [[nodiscard]] status upload(const std::string& target,
                              const std::function<status(int)>& write) const;
  [[nodiscard]] status download(const std::string& target, int to) const;

private:
  [[nodiscard]] result<std::shared_ptr<tls::stream>> dial() const;
};

}  // namespace muster::adopt
