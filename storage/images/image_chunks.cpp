#include "storage/images/image_chunks.hpp"

#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"
#include "storage/images/content_cuts.hpp"
#include "storage/images/image_files.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sys/stat.h>

namespace muster::storage {

namespace {

constexpr std::uint64_t size_bytes_max = 64ULL << 30;
constexpr std::size_t digest_bytes = 32;
constexpr std::size_t length_bytes = 4;  // big-endian, behind each digest
constexpr std::size_t text_max = 16u << 20;
constexpr content_cuts::sizes cut{256u << 10, 1u << 20, 4u << 20};

std::string notes_of(const std::string& data_dir) { return data_dir + paths::image_chunks; }

}  // namespace

result<image_chunks> describe_image(const std::string& path) {
  const descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.fd < 0) return fail(errc::unavailable, path + ": " + std::strerror(errno));
  image_chunks how;
  content_cuts cuts(cut);
  running_sha256 digest;
  std::string part(1u << 18, '\0');
  const auto end_chunk = [&] {
    const auto from = how.all.empty() ? 0 : how.all.back().from + how.all.back().bytes;
    how.all.push_back({digest.finish(), from, static_cast<std::size_t>(how.size_bytes - from)});
  };
  for (;;) {
    const auto got = read_at(file.fd, how.size_bytes, part.data(), part.size());
    if (!got) return fail(errc::unavailable, path + " cannot be read");
    if (*got == 0) break;
    for (std::string_view left(part.data(), *got); !left.empty();) {
      const auto taken = cuts.take(left);
      digest.take(left.substr(0, taken));
      how.size_bytes += taken;
      left.remove_prefix(taken);
      if (cuts.is_cut()) end_chunk();
    }
  }
  if (!cuts.is_cut()) end_chunk();
  return how;
}

std::string to_text(const image_chunks& chunks) {
  std::string text = std::to_string(chunks.size_bytes) + "\n";
  for (const auto& c : chunks.all) {
    text += c.digest;
    for (int shift = 24; shift >= 0; shift -= 8) text += static_cast<char>(c.bytes >> shift);
  }
  return text;
}

result<image_chunks> parse_chunks(std::string_view text) {
  const auto bad =
      fail(errc::corrupt, "the chunk list of the image file from another member is damaged");
  const auto end = text.find('\n');
  if (end == std::string_view::npos) return bad;
  const auto size = units::number(text.substr(0, end), size_bytes_max);
  text.remove_prefix(end + 1);
  if (!size || text.size() % (digest_bytes + length_bytes) != 0) return bad;
  image_chunks how;
  for (; !text.empty(); text.remove_prefix(digest_bytes + length_bytes)) {
    std::size_t bytes = 0;
    for (const char c : text.substr(digest_bytes, length_bytes))
      bytes = bytes << 8 | static_cast<unsigned char>(c);
    if (bytes == 0 || bytes > cut.most) return bad;
    how.all.push_back({std::string(text.substr(0, digest_bytes)), how.size_bytes, bytes});
    how.size_bytes += bytes;
  }
  if (how.size_bytes != *size) return bad;
  return how;
}

void note_chunks(const std::string& data_dir, const std::string& fingerprint,
                 const image_chunks& how) {
  std::error_code ignored;
  std::filesystem::create_directory(notes_of(data_dir), ignored);
  ::chmod(notes_of(data_dir).c_str(), 0700);
  const auto path = notes_of(data_dir) + "/" + fingerprint;
  std::ofstream(path + ".new", std::ios::binary) << to_text(how);
  std::filesystem::rename(path + ".new", path, ignored);
}

result<image_chunks> noted_chunks(const std::string& data_dir, const std::string& fingerprint) {
  struct stat about{};
  if (::stat(image_path(data_dir, fingerprint).c_str(), &about) != 0)
    return fail(errc::not_found, "no such image file");
  auto text = read_file(notes_of(data_dir) + "/" + fingerprint, text_max);
  if (!text) return text.error();
  auto how = parse_chunks(*text);
  if (how && how->size_bytes != static_cast<std::uint64_t>(about.st_size))
    return fail(errc::corrupt, "the image file is truncated");
  return how;
}

void forget_chunks(const std::string& data_dir, const std::string& fingerprint) {
  std::error_code ignored;
  std::filesystem::remove(notes_of(data_dir) + "/" + fingerprint, ignored);
}

chunks_here::chunks_here(const std::string& data_dir) {
  std::error_code failed;
  for (const auto& note : std::filesystem::directory_iterator(notes_of(data_dir), failed)) {
    const auto fingerprint = note.path().filename().string();
    if (!is_fingerprint(fingerprint)) continue;  // is being written
    const auto how = noted_chunks(data_dir, fingerprint);
    if (!how) {
      forget_chunks(data_dir, fingerprint);  // its image has gone
      continue;
    }
    for (const auto& c : how->all) all_[c.digest] = {image_path(data_dir, fingerprint), c.from};
  }
}

std::optional<std::string> chunks_here::read(const image_chunk& wanted) const {
  const auto at = all_.find(wanted.digest);
  if (at == all_.end()) return std::nullopt;
  const descriptor file(::open(at->second.path.c_str(), O_RDONLY | O_CLOEXEC));
  std::string content(wanted.bytes, '\0');
  if (file.fd < 0 ||
      read_at(file.fd, at->second.from, content.data(), content.size()) != content.size() ||
      sha256(content) != wanted.digest)
    return std::nullopt;
  return content;
}

}  // namespace muster::storage
