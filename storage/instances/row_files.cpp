#include "storage/instances/row_files.hpp"

#include "schemas/codec/codec.hpp"
#include "storage/identity.hpp"

#include <array>
#include <cstring>

namespace muster::instances {

std::string encode_rows(const std::vector<object>& rows) {
  std::string text;
  for (const auto& row : rows) {
    const auto encoded = codec::encode(row);
    const auto size = std::bit_cast<std::array<char, sizeof(std::uint32_t)>>(
        static_cast<std::uint32_t>(encoded.bytes().size()));
    text.append(size.data(), size.size()).append(encoded.bytes());
  }
  return text;
}

result<std::vector<object>> read_rows(const std::string& path) {
  const auto content = storage::read_file(path, row_file_bytes_max);
  MUSTER_TRY(content);
  std::vector<object> all;
  for (std::string_view text = *content; !text.empty();) {
    std::uint32_t size = 0;
    if (text.size() < sizeof size) return fail(errc::corrupt, "a recovery record is truncated");
    std::memcpy(&size, text.data(), sizeof size);
    text.remove_prefix(sizeof size);
    if (text.size() < size) return fail(errc::corrupt, "a recovery record is truncated");
    auto row = codec::decode_row(text.substr(0, size));
    MUSTER_TRY(row);
    all.push_back(*std::move(row));
    text.remove_prefix(size);
  }
  return all;
}

}  // namespace muster::instances
