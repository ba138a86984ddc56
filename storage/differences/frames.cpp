#include "storage/differences/frames.hpp"

#include "storage/disk/write_all.hpp"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace muster::storage {

namespace {

constexpr std::size_t frame_bytes_usual = 256U << 10;
constexpr std::size_t frame_bytes_max = 4U << 20;
constexpr std::size_t word_bytes = 8;
constexpr unsigned more_follows = 0x80;  ///< continuation bit of a varint byte

void add_word(std::string& to, std::uint64_t n) {
  for (std::size_t i = 0; i < word_bytes; ++i) to += static_cast<char>(n >> (8 * i));
}

std::uint64_t word_at(const std::string& in, std::size_t at) {
  std::uint64_t n = 0;
  for (std::size_t i = 0; i < word_bytes; ++i)
    n |= std::uint64_t{static_cast<unsigned char>(in[at + i])} << (8 * i);
  return n;
}

bool read_exactly(int fd, std::string& to, std::size_t size) {
  to.resize(size);
  for (std::size_t got = 0; got < size;) {
    const auto n = ::read(fd, to.data() + got, size - got);
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return false;
    got += static_cast<std::size_t>(n);
  }
  return true;
}

}  // namespace

byte_sink sink_of(int fd) {
  return [fd](std::string_view bytes) { return write_all(fd, bytes); };
}

std::uint64_t quick_digest(std::string_view bytes, std::uint64_t seed) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

frame_writer& frame_writer::number(std::uint64_t n) {
  if (frame_.size() >= frame_bytes_usual) send();
  for (; n >= more_follows; n /= more_follows) frame_ += static_cast<char>(n | more_follows);
  frame_ += static_cast<char>(n);
  return *this;
}

frame_writer& frame_writer::text(std::string_view bytes) {
  number(bytes.size());
  frame_ += bytes;
  return *this;
}

void frame_writer::send() {
  std::string head;
  add_word(head, frame_.size());
  add_word(head, quick_digest(frame_, 0));
  is_good_ = is_good_ && to_(head) && to_(frame_);
  frame_.clear();
}

void frame_writer::flush() {
  if (!frame_.empty()) send();
}

void frame_writer::append_encoded(std::string_view frames) {
  flush();
  is_good_ = is_good_ && to_(frames);
}

bool frame_writer::end() {
  flush();
  send();
  return is_good_;
}

bool frame_reader::read_frame() {
  at_ = 0;
  is_good_ = is_good_ && read_exactly(fd_, head_, 2 * word_bytes) &&
             word_at(head_, 0) <= frame_bytes_max && read_exactly(fd_, frame_, word_at(head_, 0)) &&
             quick_digest(frame_, 0) == word_at(head_, word_bytes);
  if (!is_good_) frame_.clear();
  has_ended_ = frame_.empty();
  return is_good_;
}

bool frame_reader::has_more() {
  if (at_ == frame_.size() && !has_ended_) read_frame();
  return is_good_ && !has_ended_;
}

std::uint64_t frame_reader::number() {
  std::uint64_t n = 0;
  for (unsigned shift = 0; shift < 64 && has_more(); shift += 7) {
    const auto byte = static_cast<unsigned char>(frame_[at_++]);
    n |= std::uint64_t{byte % more_follows} << shift;
    if (byte < more_follows) return n;
  }
  is_good_ = false;
  return 0;
}

std::string_view frame_reader::text() {
  const auto size = number();
  is_good_ = is_good_ && size <= frame_.size() - at_;
  if (!is_good_) return {};
  at_ += size;
  return std::string_view(frame_).substr(at_ - size, size);
}

bool frame_reader::copy_to(const byte_sink& to) {
  while (!has_ended_)
    if (!read_frame() || !to(head_) || !to(frame_)) return false;
  return is_good_;
}

}  // namespace muster::storage
