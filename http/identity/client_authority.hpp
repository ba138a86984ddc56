#pragma once
#include "schemas/basic/result.hpp"
#include "storage/threads/shared_map.hpp"

#include <openssl/types.h>

#include <memory>
#include <vector>

/// PKI mode: the certificate authority of clients.
namespace muster::http {

/// Holds server.ca and ca.crl, as they were in the data directory when the daemon started.
/// Thread-safe.
class client_authority {
public:
  enum class verdict : unsigned char { foreign, issued, revoked };

  explicit client_authority(const std::string& data_dir);

  [[nodiscard]] bool is_configured() const { return store_ != nullptr; }
  /// Returns why the files could not be loaded. All certificates then count as revoked.
  [[nodiscard]] const status& load_status() const { return loaded_; }
  [[nodiscard]] verdict verify(const std::string& pem) const;
  /// Checks that the certificate may be added to the trust store. @errors errc::bad_request
  [[nodiscard]] status check_addition(const std::string& pem) const;

  [[nodiscard]] std::string public_key_of(const std::string& pem) const;

private:
  status load_revocation_lists(const std::string& path);

  std::shared_ptr<X509_STORE> store_;
  std::vector<std::shared_ptr<X509_CRL>> revocation_lists_;
  status loaded_ = ok();
  mutable storage::shared_map<std::string, std::string> public_keys_{std::chrono::hours(1)};
  mutable storage::shared_map<std::string, bool> recently_verified_{std::chrono::seconds(10)};
};

}  // namespace muster::http
