#pragma once
#include "schemas/basic/result.hpp"
#include "storage/disk/folder_use.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/disk/steady_file.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

/// Image files of one member: DIR/images/<fingerprint>. A file was checked when it got its
/// fingerprint as its name; everything else starts with a dot and may be removed at any start.
namespace muster::storage {

/// 64 digits, lower case.
bool is_fingerprint(std::string_view name);
std::string image_path(const std::string& data_dir, const std::string& fingerprint);
bool has_image(const std::string& data_dir, const std::string& fingerprint);
/// Unless somebody wants it, or it is just coming in again: its record follows it.
void remove_image(const std::string& data_dir, const std::string& fingerprint,
                  const std::function<bool()>& is_wanted);
/// Reads the whole file.
/// @errors errc::corrupt if the file has another fingerprint, or the disk cannot read a part of it
status check_fingerprint(const std::string& path, const std::string& fingerprint);
/// Returns whether a failure is that of `check_fingerprint`, also as a helper process reports it.
bool reports_damage(const failure& why);
/// Fingerprints of the files here that were written at least `age` ago.
std::vector<std::string> images_older_than(const std::string& data_dir, std::chrono::minutes age);
/// What a crash has left half received, but what comes from members: it is gone on with within an
/// hour.
void remove_unfinished_images(const std::string& data_dir);

/// While it lives nobody removes the file of that fingerprint: it is about to come, or its record
/// is on the way.
class incoming_mark {
public:
  incoming_mark(const std::string& data_dir, const std::string& fingerprint);
  ~incoming_mark();
  incoming_mark(const incoming_mark&) = delete;
  incoming_mark& operator=(const incoming_mark&) = delete;

private:
  const std::string path_;
};

/// An image on its way in: bytes go to a hidden file while their SHA-256 is made. From `finish` to
/// its end nobody removes the file of that fingerprint.
class image_upload {
public:
  /// @errors errc::unavailable if the file cannot be made.
  static result<std::unique_ptr<image_upload>> begin(const std::string& data_dir);
  /// Begins the upload of a backup or an ISO file, which has no fingerprint and no size limit.
  static result<std::unique_ptr<image_upload>> begin_backup(const std::string& data_dir);
  ~image_upload();
  image_upload(const image_upload&) = delete;
  image_upload& operator=(const image_upload&) = delete;

  /// @errors errc::too_large, errc::unavailable when the disk is full.
  status take(std::string_view part);
  /// What comes now is the second of two files: the root.
  void begin_root() { root_at_ = size_bytes(); }
  /// 0: it is one file.
  [[nodiscard]] std::uint64_t root_at() const { return root_at_; }
  /// No more bytes: gives their fingerprint.
  const std::string& finish();
  /// Durably in place under its fingerprint.
  status keep();
  /// Undoes `keep` for an image that was refused, unless `is_wanted` returns true.
  void withdraw(const std::function<bool()>& is_wanted);
  [[nodiscard]] const std::string& path() const { return file_.path(); }
  [[nodiscard]] std::uint64_t size_bytes() const { return file_.size_bytes(); }

private:
  image_upload(std::string data_dir, std::string path, int fd, folder_use use);
  folder_use use_;
  std::string data_dir_;
  std::string fingerprint_;
  std::unique_ptr<incoming_mark> mark_;  ///< from `finish` on
  steady_file file_;
  running_sha256 digest_;
  std::uint64_t root_at_ = 0;
  bool is_image_ = true;
  bool is_kept_ = false;
};

/// What metadata.yaml of an image says.
struct image_metadata {
  std::string architecture;
  std::uint64_t made_ms = 0;
  std::uint64_t expires_ms = 0;  ///< 0: never
  std::map<std::string, std::string> properties;
  bool is_disk = false;  ///< of a virtual machine: `disk_name` stands in place of a root directory
  std::string runtime_config{};  ///< config.json, which images of application containers have
  /// The disk space that the unpacked files need. A disk counts with its virtual size.
  std::uint64_t unpacked_bytes = 0;
};
/// A qcow2 file.
constexpr const char* disk_name = "rootfs.img";
/// Whether a file that begins so is one, and needs no other file. @errors errc::bad_request
status check_disk_head(std::string_view head);
/// What an image may hold; more is a bomb. @errors errc::too_large
struct unpack_budget {
  std::uint64_t bytes = 64ULL << 30;  ///< decompressed
  std::uint64_t entries = 1'000'000;
  /// Of what is decompressed, for each byte of the file, beyond the first GiB.
  std::uint64_t times = 200;
  /// Only what lies in this folder, as if it lay at the top; ends with a slash.
  std::string below{};
  bool is_root = false;  ///< that folder is a root file system: it becomes `rootfs`
  /// It holds somebody's own files: what overlayfs has noted in them stays, as that a file of
  /// a layer below was deleted.
  bool keeps_layers = false;
};
/// Returns the budget for a directory of a backup. An instance or a volume may have any size, so
/// only the free space limits its bytes.
inline unpack_budget backup_budget(const std::string& directory) {
  return {.bytes = UINT64_MAX, .entries = 100'000'000, .below = directory + "/"};
}
/// Reads an image to its end: one that is cut, holds what must not be unpacked or has no root
/// directory is refused. @param root_at where the second of two files begins, that of the root;
/// 0: it is one. @errors errc::refused with Incus's texts, errc::too_large.
result<image_metadata> inspect_image(const std::string& path, const unpack_budget& budget = {},
                                     std::uint64_t root_at = 0);

/// Unpacks metadata.yaml, rootfs and templates of an image into the current directory. For
/// a process of its own: it changes nothing outside the current directory whatever the tarball
/// holds
/// ("..", absolute names and links through symlinks). `as_root` false: owners are left out.
/// @param has_room is asked again and again for the bytes to come.
status unpack_image(const std::string& path, bool as_root, const unpack_budget& budget = {},
                    const std::function<status(std::uint64_t bytes)>& has_room = {},
                    std::uint64_t root_at = 0);

/// Returns `name` with the extension that the bytes at offset `from` of the file indicate.
std::string export_name(const std::string& name, const std::string& path, std::uint64_t from = 0);

}  // namespace muster::storage
