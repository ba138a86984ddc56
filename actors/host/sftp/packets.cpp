#include "actors/host/sftp/packets.hpp"

namespace muster::sftp {

namespace {

constexpr std::uint32_t has_size = 1;
constexpr std::uint32_t has_owner = 2;
constexpr std::uint32_t has_mode = 4;
constexpr std::uint32_t has_times = 8;
constexpr std::uint32_t has_more = 0x80000000;
constexpr std::size_t length_bytes = 4;
constexpr std::size_t path_bytes_max = 4096;

std::uint64_t number_of(std::string_view bytes) {
  std::uint64_t n = 0;
  for (const char b : bytes) n = n << 8 | static_cast<unsigned char>(b);
  return n;
}

}  // namespace

packet_writer::packet_writer(kind what) : bytes_(length_bytes, '\0') {
  bytes_ += static_cast<char>(what);
}

packet_writer& packet_writer::number(std::uint32_t n) {
  for (int shift = 24; shift >= 0; shift -= 8) bytes_ += static_cast<char>(n >> shift);
  return *this;
}

packet_writer& packet_writer::large(std::uint64_t n) {
  return number(static_cast<std::uint32_t>(n >> 32)).number(static_cast<std::uint32_t>(n));
}

packet_writer& packet_writer::text(std::string_view t) {
  number(static_cast<std::uint32_t>(t.size()));
  bytes_.append(t);
  return *this;
}

packet_writer& packet_writer::about(const attributes& a) {
  number((a.size ? has_size : 0) | (a.owner ? has_owner : 0) | (a.mode ? has_mode : 0) |
         (a.times ? has_times : 0));
  if (a.size) large(*a.size);
  if (a.owner) number(a.owner->first).number(a.owner->second);
  if (a.mode) number(*a.mode);
  if (a.times) number(a.times->first).number(a.times->second);
  return *this;
}

std::string packet_writer::take() {
  const auto size = bytes_.size() - length_bytes;
  for (std::size_t i = 0; i < length_bytes; ++i)
    bytes_[i] = static_cast<char>(size >> (8 * (length_bytes - 1 - i)));
  return std::move(bytes_);
}

std::string_view packet_reader::take(std::size_t bytes) {
  is_good_ = is_good_ && bytes <= left_.size();
  if (!is_good_) return {};
  const auto taken = left_.substr(0, bytes);
  left_.remove_prefix(bytes);
  return taken;
}

std::uint8_t packet_reader::byte() { return static_cast<std::uint8_t>(number_of(take(1))); }
std::uint32_t packet_reader::number() { return static_cast<std::uint32_t>(number_of(take(4))); }
std::uint64_t packet_reader::large() { return number_of(take(8)); }
std::string_view packet_reader::text() { return take(number()); }

std::string packet_reader::path() {
  const auto all = text();
  is_good_ = is_good_ && all.size() < path_bytes_max && all.find('\0') == std::string_view::npos;
  return is_good_ ? std::string(all) : std::string{};
}

attributes packet_reader::about() {
  attributes a;
  const auto has = number();
  if (has & has_size) a.size = large();
  if (has & has_owner) {
    const auto user = number();
    a.owner = {user, number()};
  }
  if (has & has_mode) a.mode = number();
  if (has & has_times) {
    const auto accessed = number();
    a.times = {accessed, number()};
  }
  if (has & has_more)
    for (auto pairs = number(); pairs > 0 && is_good_; --pairs) {
      text();
      text();
    }
  return a;
}

std::optional<std::string_view> packet_cutter::next() {
  const auto left = std::string_view(bytes_).substr(at_);
  if (is_broken_ || left.size() < length_bytes) return std::nullopt;
  const auto size = number_of(left.substr(0, length_bytes));
  is_broken_ = size == 0 || size > packet_bytes_max;
  if (is_broken_ || left.size() - length_bytes < size) return std::nullopt;
  at_ += length_bytes + size;
  return left.substr(length_bytes, size);
}

void packet_cutter::forget() {
  bytes_.erase(0, at_);
  at_ = 0;
}

}  // namespace muster::sftp
