#include "storage/disk/base64.hpp"

#include <openssl/evp.h>

namespace muster::storage {

std::string base64(std::string_view bytes) {
  std::string text(4 * ((bytes.size() + 2) / 3) + 1, '\0');
  const int n = EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                                reinterpret_cast<const unsigned char*>(bytes.data()),
                                static_cast<int>(bytes.size()));
  text.resize(static_cast<std::size_t>(n));
  return text;
}

result<std::string> unbase64(std::string_view text) {
  while (!text.empty() && (text.back() == '\n' || text.back() == '\r' || text.back() == ' '))
    text.remove_suffix(1);
  std::string bytes(3 * text.size() / 4 + 1, '\0');
  const int n = text.size() % 4
                    ? -1
                    : EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                                      reinterpret_cast<const unsigned char*>(text.data()),
                                      static_cast<int>(text.size()));
  if (n < 0) return fail(errc::bad_request, "not base64");
  bytes.resize(static_cast<std::size_t>(n));
  for (auto tail = text; tail.ends_with('='); tail.remove_suffix(1))
    if (!bytes.empty()) bytes.pop_back();
  return bytes;
}

}  // namespace muster::storage
