#pragma once
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

/// Encodes numbers and strings in frames of length, checksum and content. An empty frame marks the
/// end, so a truncated or damaged stream is never taken for complete.
namespace muster::storage {

/// A function that consumes output bytes, and returns false if it accepts no more.
using byte_sink = std::function<bool(std::string_view)>;
byte_sink sink_of(int fd);

std::uint64_t quick_digest(std::string_view bytes, std::uint64_t seed);

class frame_writer {
public:
  explicit frame_writer(byte_sink to) : to_(std::move(to)) {}
  frame_writer& number(std::uint64_t n);
  frame_writer& text(std::string_view bytes);
  /// Sends the buffered data as a frame.
  void flush();
  /// Appends frames that another writer has encoded.
  void append_encoded(std::string_view frames);
  /// Writes the end frame. Returns false if the sink did not accept everything.
  [[nodiscard]] bool end();
  [[nodiscard]] bool is_good() const { return is_good_; }

private:
  void send();
  byte_sink to_;
  std::string frame_;
  bool is_good_ = true;
};

/// Decodes frames. After damage or past the end, reads return 0 or empty and `is_good` is false.
class frame_reader {
public:
  explicit frame_reader(int fd) : fd_(fd) {}
  std::uint64_t number();
  /// Reads a string, which stays valid until the next call.
  std::string_view text();
  /// Returns false at the end of the stream or after an error.
  bool has_more();
  /// Copies all frames unchanged, including the end frame. Returns false if they are incomplete or
  /// the sink fails.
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
