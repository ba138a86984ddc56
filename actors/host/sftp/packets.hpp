#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

/// SFTP, version 3, as OpenSSH speaks it: what its packets hold, and nothing that acts on them.
namespace muster::sftp {

constexpr std::uint32_t protocol_version = 3;
/// Without its length; whoever sends a longer one is not heard any more.
constexpr std::size_t packet_bytes_max = 1u << 20;
/// Of a file, in one packet.
constexpr std::uint32_t data_bytes_max = 512u << 10;

enum class kind : std::uint8_t {
  init = 1,
  version = 2,
  open = 3,
  close = 4,
  read = 5,
  write = 6,
  lstat = 7,
  fstat = 8,
  setstat = 9,
  fsetstat = 10,
  opendir = 11,
  readdir = 12,
  remove = 13,
  mkdir = 14,
  rmdir = 15,
  realpath = 16,
  stat = 17,
  rename = 18,
  readlink = 19,
  symlink = 20,
  status = 101,
  handle = 102,
  data = 103,
  name = 104,
  attributes = 105,
  extended = 200,
  extended_reply = 201
};

enum class outcome : std::uint32_t {
  ok = 0,
  end_of_file = 1,
  no_such_file = 2,
  permission_denied = 3,
  failure = 4,
  bad_message = 5,
  unsupported = 8
};

/// How a file is opened.
namespace with {
constexpr std::uint32_t read = 1;
constexpr std::uint32_t write = 2;
constexpr std::uint32_t append = 4;
constexpr std::uint32_t create = 8;
constexpr std::uint32_t truncate = 16;
constexpr std::uint32_t exclusive = 32;
}  // namespace with

/// An extension of our own, for small files: path, how it is opened, attributes, content.
constexpr const char* put_name = "put@muster";
/// Extensions for restores, which do not follow a link. The first takes a path, the name of an
/// extended attribute and its value; the second a path and a name; the third a path and attributes,
/// of which it sets the owner and the times.
constexpr const char* set_xattr_name = "lsetxattr@muster";
constexpr const char* remove_xattr_name = "lremovexattr@muster";
constexpr const char* change_link_name = "lsetstat@muster";
/// Extensions for uploads that must not leave a partial file. The first takes the arguments of
/// `open`, and returns the handle of a temporary file, which `close` discards. The second takes
/// that handle, and gives its content to the path.
constexpr const char* stage_name = "stage@muster";
constexpr const char* commit_name = "commit@muster";
/// Leaves a user or group unchanged. A request that names an owner gets its mode without the umask.
constexpr std::uint32_t same_owner = 0xffffffff;

struct attributes {
  std::optional<std::uint64_t> size;
  std::optional<std::pair<std::uint32_t, std::uint32_t>> owner;  ///< user, group
  std::optional<std::uint32_t> mode;                             ///< with the type of the file
  std::optional<std::pair<std::uint32_t, std::uint32_t>> times;  ///< of access, of change
  bool operator==(const attributes&) const = default;
};

class packet_writer {
public:
  explicit packet_writer(kind what);
  packet_writer(kind what, std::uint32_t id) : packet_writer(what) { number(id); }
  packet_writer& number(std::uint32_t n);
  packet_writer& large(std::uint64_t n);
  packet_writer& text(std::string_view t);
  packet_writer& about(const attributes& a);
  /// With its length in front.
  std::string take();

private:
  std::string bytes_;
};

/// What lacks is zero or empty, and `is_good` says so.
class packet_reader {
public:
  explicit packet_reader(std::string_view packet) : left_(packet) {}
  std::uint8_t byte();
  std::uint32_t number();
  std::uint64_t large();
  std::string_view text();
  /// As text; one with a zero byte, or longer than the system takes, is no path.
  std::string path();
  attributes about();
  [[nodiscard]] bool is_good() const { return is_good_; }
  [[nodiscard]] bool is_empty() const { return left_.empty(); }

private:
  std::string_view take(std::size_t bytes);
  std::string_view left_;
  bool is_good_ = true;
};

/// Finds packets in what comes, in whatever pieces.
class packet_cutter {
public:
  void add(std::string_view bytes) { bytes_.append(bytes); }
  /// Without its length; valid until the next call of `add`. None: it is not whole yet, or the
  /// stream `is_broken`.
  std::optional<std::string_view> next();
  [[nodiscard]] bool is_broken() const { return is_broken_; }
  /// Nothing of a packet is left.
  [[nodiscard]] bool is_empty() const { return at_ == bytes_.size(); }
  /// What was given is forgotten.
  void forget();

private:
  std::string bytes_;
  std::size_t at_ = 0;
  bool is_broken_ = false;
};

}  // namespace muster::sftp
