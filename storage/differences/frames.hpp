#pragma once
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

/// Numbers and texts in frames: length, checksum, content. An empty frame is the end, so what was
/// cut short or damaged is never taken for all.
namespace muster::storage {

/// False: it takes no more.
using byte_sink = std::function<bool(std::string_view)>;
byte_sink sink_of(int fd);

std::uint64_t quick_digest(std::string_view bytes, std::uint64_t seed);

class frame_writer {
public:
  explicit frame_writer(byte_sink to) : to_(std::move(to)) {}
  frame_writer& number(std::uint64_t n);
  frame_writer& text(std::string_view bytes);
  /// What has been written goes out as a frame.
  void flush();
  /// Bytes of another writer's frames follow.
  void pass_on(std::string_view frames);
  /// False: not all was taken.
  [[nodiscard]] bool end();
  [[nodiscard]] bool is_good() const { return is_good_; }

private:
  void send();
  byte_sink to_;
  std::string frame_;
  bool is_good_ = true;
};

/// Behind damage, and behind the end, all is 0 or empty and it is not good.
class frame_reader {
public:
  explicit frame_reader(int fd) : fd_(fd) {}
  std::uint64_t number();
  /// Holds until the next call.
  std::string_view text();
  /// False at the end, and if it is not good.
  bool has_more();
  /// All frames as they are, with the end. False: they are not whole, or were not taken.
  bool copy_to(const byte_sink& to);
  [[nodiscard]] bool is_good() const { return is_good_; }

private:
  bool read_frame();
  int fd_;
  std::string head_;
  std::string frame_;
  std::size_t at_ = 0;
  bool is_good_ = true;
  bool has_ended_ = false;
};

}  // namespace muster::storage
