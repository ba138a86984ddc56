#include "actors/networks/encryption/key_pair.hpp"

#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>
#include <memory>

namespace muster::networks {

namespace {

using key_bytes = std::array<unsigned char, 32>;

std::string key_text(const key_bytes& key) {
  std::array<unsigned char, 48> text{};
  const auto size = ::EVP_EncodeBlock(text.data(), key.data(), static_cast<int>(key.size()));
  return {text.begin(), text.begin() + size};
}

}  // namespace

result<key_pair> key_pair_of(const std::string& data_dir, const std::string& cluster) {
  const auto own = storage::read_file(data_dir + paths::server_key);
  if (!own || own->empty())
    return fail(errc::refused,
                "cannot read " + data_dir + paths::server_key + ": restore the file");
  const auto purpose = "muster wireguard " + cluster;
  key_bytes secret{};
  key_bytes public_key{};
  const auto* derived = ::HMAC(::EVP_sha256(), own->data(), static_cast<int>(own->size()),
                               reinterpret_cast<const unsigned char*>(purpose.data()),
                               purpose.size(), secret.data(), nullptr);
  const std::unique_ptr<EVP_PKEY, decltype(&::EVP_PKEY_free)> pair(
      ::EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, secret.data(), secret.size()),
      ::EVP_PKEY_free);
  auto size = public_key.size();
  if (!derived || !pair || ::EVP_PKEY_get_raw_public_key(pair.get(), public_key.data(), &size) != 1)
    return fail(errc::refused,
                "OpenSSL cannot generate an X25519 key: enable X25519 in its configuration");
  return key_pair{key_text(secret), key_text(public_key)};
}

}  // namespace muster::networks
