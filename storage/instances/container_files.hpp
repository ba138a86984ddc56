#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

#include <optional>
#include <sys/types.h>
#include <utility>

/// What lies beside a container's files: whose they are, and which processes run from them. Names
/// and paths can be spelled in many ways; this cannot.
namespace muster::instances {

/// Folder in a container's directory with what has come for it; whole, or not there.
constexpr const char* arrived_name = "arrived";

/// The folder in a container's directory that holds its own files: the upper layer, or the whole
/// root.
std::string tree_name(const container& c, layout how);
/// Where the files of a tree lie: in a folder of it if the file system counts it by itself, beside
/// what an overlay needs.
std::string files_in(const std::string& tree);
/// Begins a tree. Gives where its files are to lie, which is not there yet.
result<std::string> begin_files(const std::string& tree);

/// containers/iN/identity. Files without one were made by an older version: of those nobody knows
/// cluster and instance.
struct container_identity {
  std::string cluster;
  std::string instance;  ///< uuid
  std::uint64_t generation = 0;
  layout how = layout::overlay;
  std::string birth{};  ///< see storage/owners/provenance.hpp
  bool operator==(const container_identity&) const = default;
};
/// @errors errc::not_found, errc::corrupt
result<container_identity> load_container_identity(const std::string& directory);
status store_container_identity(const std::string& directory, const container_identity& who);
/// Whether these are the files of `c`. @errors errc::refused: "its files are not on this member"
status check_container_identity(const container_identity& who, const container& c);
/// Files of another cluster or instance lie in its place: they are nobody's business here.
bool is_of_another(const container& c);
/// Returns whether an instance's directory has no identity yet, and holds only what an interrupted
/// creation or an incomplete move leaves behind.
bool holds_nothing_own(const std::string& directory);

struct process_mark {
  pid_t pid = 0;
  std::string since;  ///< field 22 of /proc/PID/stat: tells a reused pid
  bool operator==(const process_mark&) const = default;
};
/// None: there is no such process, or it has ended and nobody has waited for it.
std::optional<process_mark> mark_of(pid_t pid);
/// Identifies the server's current boot. The start time of init also changes if the server is
/// itself a container.
std::string current_boot();
pid_t parent_of(pid_t pid);
/// The first process that it has started.
std::optional<process_mark> child_of(pid_t parent);
bool is_alive(const process_mark& what);
/// Sends it a signal. Frozen processes end when they are thawed.
void begin_kill(const process_mark& what, int signal_number);
bool wait_until_ended(const process_mark& what, int timeout_ms);

/// containers/iN/run: what was started from it last, since the host has booted.
struct run_mark {
  process_mark init;       ///< none: a start is under way, or was cut short
  process_mark monitor;    ///< liblxc's
  process_mark starter{};  ///< the helper that begins it, until it runs
  std::string tree{};      ///< folder that it runs from; empty: a build that did not note it
  int patience_s = 30;     ///< it may take so long to end when its server goes down
};
enum class life : unsigned char {
  ended,
  running,
  orphaned,  ///< its monitor is gone: it cannot be reached any more
};
std::optional<run_mark> load_run_mark(const std::string& directory);
/// @errors errc::not_found if the instance has not run since this server booted; errc::refused if
/// the file cannot be read
result<run_mark> read_run_mark(const std::string& directory);
/// Before anything is mounted or begun, by whoever does it.
status store_start_mark(const std::string& directory, const std::string& tree, int patience_s);
/// Of a container whose init runs now.
status store_run_mark(const std::string& directory, pid_t init);
void forget_run_mark(const std::string& directory);
life life_of(const run_mark& what);

/// Held while somebody works on a container; a second one waits, or is told so.
class container_lock {
public:
  enum class when_held : unsigned char { wait, refuse };
  /// @errors errc::not_found, errc::busy
  static result<container_lock> take(const std::string& directory,
                                     when_held what = when_held::wait);
  container_lock(container_lock&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  container_lock& operator=(container_lock&&) = delete;
  ~container_lock();

private:
  explicit container_lock(int fd) : fd_(fd) {}
  int fd_;
};

/// Nobody copies them meanwhile. Each once, though several disks may show it, and all instances in
/// one order: else they would wait for themselves, or for each other.
std::vector<container_lock> hold_volumes(const container& c);

}  // namespace muster::instances
