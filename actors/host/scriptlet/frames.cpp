#include "actors/host/scriptlet/frames.hpp"

#include <cstdint>
#include <cstring>

namespace muster::scriptlet {

namespace {

constexpr std::size_t frame_bytes_max = 4u << 20;  ///< of the helper: log lines and errors are less
constexpr std::size_t length_bytes = sizeof(std::uint32_t);

void put_length(std::string& to, std::size_t length) {
  const auto n = static_cast<std::uint32_t>(length);
  to.append(reinterpret_cast<const char*>(&n), length_bytes);
}

std::uint32_t length_at(std::string_view bytes) {
  std::uint32_t n = 0;
  std::memcpy(&n, bytes.data(), length_bytes);
  return n;
}

failure damaged() { return fail(errc::corrupt, "the scriptlet helper sent malformed data"); }

}  // namespace

std::string encode(char what, std::initializer_list<std::string_view> parts) {
  std::size_t size = 1;
  for (const auto part : parts) size += length_bytes + part.size();
  std::string bytes;
  bytes.reserve(length_bytes + size);
  put_length(bytes, size);
  bytes += what;
  for (const auto part : parts) {
    put_length(bytes, part.size());
    bytes += part;
  }
  return bytes;
}

result<std::optional<frame>> take_frame(std::string& bytes) {
  std::optional<frame> none;
  if (bytes.size() < length_bytes) return none;
  const auto size = length_at(bytes);
  if (size == 0 || size > frame_bytes_max) return damaged();
  if (bytes.size() < length_bytes + size) return none;
  auto rest = std::string_view(bytes).substr(length_bytes, size);
  frame f{rest.front(), {}};
  for (rest.remove_prefix(1); !rest.empty();) {
    if (rest.size() < length_bytes || length_at(rest) > rest.size() - length_bytes)
      return damaged();
    f.parts.emplace_back(rest.substr(length_bytes, length_at(rest)));
    rest.remove_prefix(length_bytes + f.parts.back().size());
  }
  bytes.erase(0, length_bytes + size);
  return std::optional(std::move(f));
}

}  // namespace muster::scriptlet
