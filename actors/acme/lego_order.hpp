#pragma once
#include "actors/acme/acme_settings.hpp"
#include "actors/link/tls/tls_identity.hpp"

#include <chrono>

namespace muster::acme {

/// One run of the program lego. Destroying the object kills lego and removes its directory.
class lego_order {
public:
  lego_order(std::string directory, settings with)
      : directory_(std::move(directory)), with_(std::move(with)) {}
  ~lego_order();
  lego_order(const lego_order&) = delete;
  lego_order& operator=(const lego_order&) = delete;

  [[nodiscard]] const std::string& settings_digest() const { return with_.digest; }
  /// Starts lego at the first call. Returns nothing while lego runs, and then always the same
  /// outcome.
  /// @param account the files of an earlier order
  const std::optional<result<tls::pem_pair>>& poll(const string_map& account);
  /// Returns the responses to the open HTTP-01 challenges, by token.
  [[nodiscard]] string_map challenges() const;
  [[nodiscard]] string_map account() const;

private:
  status start(const string_map& account);
  [[nodiscard]] std::vector<std::string> command() const;
  [[nodiscard]] std::string error_output() const;
  [[nodiscard]] result<tls::pem_pair> read_certificate() const;

  std::string directory_;
  settings with_;
  pid_t process_ = 0;
  std::chrono::steady_clock::time_point deadline_;
  std::optional<result<tls::pem_pair>> outcome_;
};

}  // namespace muster::acme
