#include "storage/subvolumes/hole_filter.hpp"

#include <linux/falloc.h>
#include <optional>
#include <utility>

namespace muster::storage {

namespace {

// The format is described in btrfs-progs, in Documentation/dev/dev-send-stream.rst.
constexpr std::size_t stream_header_bytes = 17;   // the magic text and the version
constexpr std::size_t command_header_bytes = 10;  // the length, the command and the checksum
constexpr std::size_t command_bytes_max = 1U << 20;
constexpr std::uint64_t write_command = 15;
constexpr std::uint64_t fallocate_command = 23;
constexpr std::uint64_t size_attribute = 4;
constexpr std::uint64_t path_attribute = 15;
constexpr std::uint64_t offset_attribute = 18;
constexpr std::uint64_t data_attribute = 19;  // has no length, and fills the rest of the command
constexpr std::uint64_t mode_attribute = 25;

std::uint64_t read_little_endian(std::string_view bytes) {
  std::uint64_t value = 0;
  for (std::size_t n = bytes.size(); n-- > 0;)
    value = value << 8 | static_cast<unsigned char>(bytes[n]);
  return value;
}

std::string little_endian(std::uint64_t value, std::size_t bytes) {
  std::string text;
  for (; text.size() < bytes; value >>= 8) text += static_cast<char>(value & 0xFF);
  return text;
}

/// CRC-32C with a zero seed and without the final inversion.
std::uint32_t stream_checksum(std::string_view bytes) {
  constexpr std::uint32_t polynomial = 0x82F63B78;
  std::uint32_t crc = 0;
  for (const char byte : bytes) {
    crc ^= static_cast<unsigned char>(byte);
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? polynomial : 0);
  }
  return crc;
}

std::string stream_attribute(std::uint64_t type, const std::string& value) {
  return little_endian(type, 2) + little_endian(value.size(), 2) + value;
}

std::string stream_command(std::uint64_t type, const std::string& attributes) {
  const auto start = little_endian(attributes.size(), 4) + little_endian(type, 2);
  return start + little_endian(stream_checksum(start + little_endian(0, 4) + attributes), 4) +
         attributes;
}

struct stream_write {
  std::string_view path;
  std::uint64_t offset = 0;
  std::string_view data;
};

std::optional<stream_write> parse_write(std::string_view command) {
  if (read_little_endian(command.substr(4, 2)) != write_command) return std::nullopt;
  stream_write write;
  for (auto rest = command.substr(command_header_bytes); rest.size() >= 4;) {
    const auto type = read_little_endian(rest.substr(0, 2));
    if (type == data_attribute) {
      write.data = rest.substr(2);
      return write;
    }
    const auto value = rest.substr(4, read_little_endian(rest.substr(2, 2)));
    if (type == path_attribute) write.path = value;
    if (type == offset_attribute) write.offset = read_little_endian(value);
    rest.remove_prefix(4 + value.size());
  }
  return std::nullopt;
}

bool is_all_zeros(std::string_view data) {
  return data.front() == '\0' && data.substr(1) == data.substr(0, data.size() - 1);
}

}  // namespace

result<std::string> hole_filter::feed(std::string_view bytes) {
  if (version_ == 1) return std::string(bytes);
  pending_.append(bytes);
  std::string out;
  std::string_view rest = pending_;
  if (version_ == 0) {
    if (rest.size() < stream_header_bytes) return out;
    version_ = static_cast<std::uint32_t>(read_little_endian(rest.substr(13, 4)));
    if (version_ == 1) return std::exchange(pending_, {});
    out = rest.substr(0, stream_header_bytes);
    rest.remove_prefix(stream_header_bytes);
  }
  while (rest.size() >= command_header_bytes) {
    const auto size = command_header_bytes + read_little_endian(rest.substr(0, 4));
    if (size > command_bytes_max)
      return fail(errc::corrupt, "the btrfs send stream contains a command that is too long");
    if (rest.size() < size) break;
    take_command(rest.substr(0, size), out);
    rest.remove_prefix(size);
  }
  pending_.erase(0, pending_.size() - rest.size());
  return out;
}

void hole_filter::take_command(std::string_view command, std::string& out) {
  constexpr std::uint64_t block_bytes = 4096;
  // A limit keeps the stream from falling silent, which the receiver would take for a stall.
  constexpr std::uint64_t hole_bytes_max = 1ULL << 30;
  const auto write = parse_write(command);
  const bool is_zeros = write && write->data.size() >= block_bytes && is_all_zeros(write->data);
  if (!is_zeros || write->path != zeros_.path || write->offset != zeros_.offset + zeros_.bytes ||
      zeros_.bytes >= hole_bytes_max)
    write_hole(out);
  if (!is_zeros) {
    out.append(command);
    return;
  }
  if (zeros_.bytes == 0) zeros_ = {std::string(write->path), write->offset};
  zeros_.bytes += write->data.size();
}

void hole_filter::write_hole(std::string& out) {
  if (zeros_.bytes == 0) return;
  const auto path = stream_attribute(path_attribute, zeros_.path);
  const auto offset = [](std::uint64_t at) {
    return stream_attribute(offset_attribute, little_endian(at, 8));
  };
  // The kernel relies on a write to extend the file, which punching a hole does not do.
  out += stream_command(write_command, path + offset(zeros_.offset + zeros_.bytes - 1) +
                                           little_endian(data_attribute, 2) + '\0');
  out += stream_command(
      fallocate_command,
      path +
          stream_attribute(mode_attribute,
                           little_endian(FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 4)) +
          offset(zeros_.offset) + stream_attribute(size_attribute, little_endian(zeros_.bytes, 8)));
  zeros_ = {};
}

}  // namespace muster::storage
