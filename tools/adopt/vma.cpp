#include "tools/adopt/vma.hpp"

#include <openssl/evp.h>

#include <bit>
#include <cstring>
#include <unistd.h>

namespace muster::adopt {

namespace {

constexpr std::size_t sum_bytes = 16;
constexpr std::size_t block_bytes = 4096;
constexpr std::size_t cluster_bytes = 16 * block_bytes;
constexpr std::size_t extent_head_bytes = 512;
constexpr std::size_t first_cluster_at = 40;

failure damaged_vma(const std::string& how) {
  return fail(errc::bad_request, "the archive is damaged: " + how);
}

std::uint64_t big_endian(std::string_view bytes, std::size_t at, std::size_t size) {
  std::uint64_t n = 0;
  for (const char c : bytes.substr(at, size)) n = n << 8 | static_cast<unsigned char>(c);
  return n;
}

/// Verifies the MD5 checksum at offset `at`, which was computed with the checksum field set to
/// zero.
bool has_valid_checksum(std::string bytes, std::size_t at) {
  const auto stored_checksum = bytes.substr(at, sum_bytes);
  bytes.replace(at, sum_bytes, sum_bytes, '\0');
  unsigned char made[EVP_MAX_MD_SIZE];
  return EVP_Digest(bytes.data(), bytes.size(), made, nullptr, EVP_md5(), nullptr) == 1 &&
         std::memcmp(made, stored_checksum.data(), sum_bytes) == 0;
}

/// Returns the blob at an offset. Its length is the only little-endian number in this format.
std::string blob_at(std::string_view blobs, std::uint64_t at) {
  if (at == 0 || at + 2 > blobs.size()) return {};
  const std::string blob(
      blobs.substr(at + 2, big_endian(blobs, at, 1) | big_endian(blobs, at + 1, 1) << 8));
  return blob.substr(0, blob.find('\0'));
}

status write_cluster(archive* from, const vma_disk& disk, std::uint64_t cluster,
                     std::uint16_t mask) {
  const auto size = static_cast<std::size_t>(std::popcount(mask)) * block_bytes;
  const auto blocks = read_bytes(from, size);
  if (!blocks || blocks->size() != size)
    return blocks ? damaged_vma("it is truncated") : blocks.error();
  const char* next = blocks->data();
  for (auto at = cluster * cluster_bytes; mask != 0 && disk.to >= 0 && at < disk.bytes;
       mask >>= 1, at += block_bytes) {
    if ((mask & 1) == 0) continue;
    const auto bytes = std::min<std::uint64_t>(block_bytes, disk.bytes - at);
    if (::pwrite(disk.to, next, bytes, static_cast<off_t>(at)) != static_cast<ssize_t>(bytes))
      return fail(errc::unavailable, "a disk cannot be written: choose another --work-dir");
    next += block_bytes;
  }
  return ok();
}

}  // namespace

result<vma_header> read_vma_header(archive* from) {
  constexpr std::size_t fixed_bytes = 12288;
  constexpr std::size_t bytes_max = 32U << 20;
  constexpr std::size_t names_at = 2044;
  constexpr std::size_t texts_at = 3068;
  constexpr std::size_t disks_at = 4096;
  auto head = read_bytes(from, fixed_bytes);
  MUSTER_TRY(head);
  if (head->size() != fixed_bytes || big_endian(*head, 4, 4) != 1)
    return damaged_vma("only version 1 of the VMA format is supported");
  const auto size = big_endian(*head, 56, 4);
  const auto rest = size >= fixed_bytes && size <= bytes_max
                        ? read_bytes(from, size - fixed_bytes)
                        : damaged_vma("its header has an invalid size");
  MUSTER_TRY(rest);
  *head += *rest;
  const auto blobs_at = big_endian(*head, 48, 4);
  if (!has_valid_checksum(*head, 32) || blobs_at > head->size())
    return damaged_vma("the checksum of its header is wrong");
  const auto blobs = std::string_view(*head).substr(blobs_at, big_endian(*head, 52, 4));
  vma_header all{head->substr(8, sum_bytes), {}, {}};
  for (std::size_t n = 0; n < 256; ++n) {
    if (const auto name = blob_at(blobs, big_endian(*head, names_at + 4 * n, 4)); !name.empty())
      all.texts[name] = blob_at(blobs, big_endian(*head, texts_at + 4 * n, 4));
    if (const auto name = blob_at(blobs, big_endian(*head, disks_at + 32 * n, 4)); !name.empty())
      all.disks[static_cast<unsigned>(n)] = {name, big_endian(*head, disks_at + 32 * n + 8, 8)};
  }
  return all;
}

status read_vma_disks(archive* from, const vma_header& of) {
  std::map<unsigned, std::uint64_t> clusters;
  for (const auto& [number, disk] : of.disks)
    if (disk.to >= 0 && ::ftruncate(disk.to, static_cast<off_t>(disk.bytes)) != 0)
      return fail(errc::unavailable,
                  "Cannot create a file as large as " + disk.name + ": choose another --work-dir");
  for (;;) {
    const auto head = read_bytes(from, extent_head_bytes);
    MUSTER_TRY(head);
    if (head->empty()) break;
    if (head->size() != extent_head_bytes || !head->starts_with("VMAE") ||
        head->substr(8, sum_bytes) != of.uuid || !has_valid_checksum(*head, 24))
      return damaged_vma("the checksum of an extent is wrong");
    for (std::size_t at = first_cluster_at; at < extent_head_bytes; at += 8) {
      const auto number = static_cast<unsigned>(big_endian(*head, at + 3, 1));
      if (number == 0) continue;
      const auto disk = of.disks.find(number);
      if (disk == of.disks.end()) return damaged_vma("an extent refers to an unknown disk");
      const auto mask = static_cast<std::uint16_t>(big_endian(*head, at, 2));
      MUSTER_TRY(write_cluster(from, disk->second, big_endian(*head, at + 4, 4), mask));
      ++clusters[number];
    }
  }
  // The archive lists empty clusters too, so a missing cluster means that it is truncated.
  for (const auto& [number, disk] : of.disks)
    if (disk.to >= 0 && clusters[number] * cluster_bytes < disk.bytes)
      return damaged_vma("it is truncated in " + disk.name);
  return ok();
}

}  // namespace muster::adopt
