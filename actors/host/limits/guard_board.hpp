#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/basic/strong.hpp"

#include <atomic>
#include <set>
#include <string>

/// A process of its own that ends containers when the lease of their member is over.
namespace muster::fence {

/// The part of the board that controls the watchdog. Device 1 is /dev/watchdog, N + 2 is
/// /dev/watchdogN, and 0 is none.
struct watchdog_fields {
  std::atomic<std::uint64_t> wanted_device;  ///< written by musterd, like the next field
  std::atomic<std::uint64_t> wanted_timeout_s;
  std::atomic<std::uint64_t> armed_device;     ///< written by the guard, like the following fields
  std::atomic<std::uint64_t> armed_timeout_s;  ///< the driver may round the timeout
  std::atomic<std::uint64_t> error;            ///< errno of the last attempt to arm the device
};

/// What a member and its guard share: the file DIR/guard, mapped by both. Thread-safe.
class guard_board {
public:
  /// What was written before the host has booted does not count.
  static result<guard_board> open(const std::string& data_dir);
  /// Returns whether a guard was ever used with this data directory.
  static bool exists_in(const std::string& data_dir);
  guard_board(guard_board&& other) noexcept;
  guard_board& operator=(guard_board&&) = delete;
  ~guard_board();

  /// Of the clock that goes on while the host sleeps; 0: there is no lease, and no guard is needed.
  [[nodiscard]] std::uint64_t until_ms() const;
  void set_until(std::uint64_t ms) const;
  /// @errors errc::refused: there are as many as it can hold
  [[nodiscard]] status add(object_id container) const;
  void keep_only(const std::set<object_id>& containers) const;
  [[nodiscard]] std::set<object_id> containers() const;
  /// How often the guard has ended some.
  [[nodiscard]] std::uint64_t ends() const;
  void count_end() const;
  /// Returns whether the guard has stopped instances since the last call, by whichever daemon.
  [[nodiscard]] bool take_unseen_end() const;

  [[nodiscard]] watchdog_fields& watchdog() const;
  /// Returns the wall time up to which a daemon may have helped to renew a lease; 0 if unknown.
  [[nodiscard]] std::uint64_t alive_at_ms() const;
  void set_alive_at(std::uint64_t ms) const;

  /// Whether a guard runs.
  [[nodiscard]] bool has_guard() const;
  /// This process is it from now on; false: there is one.
  [[nodiscard]] bool become_guard() const;
  /// Lets another guard start, even if a thread of this process hangs and delays its exit.
  void resign() const;
  /// Somebody has removed the data directory.
  [[nodiscard]] bool is_gone() const;

private:
  struct page;
  guard_board(std::string path, int fd, page* all) : path_(std::move(path)), fd_(fd), all_(all) {}
  std::string path_;
  int fd_;
  page* all_;
};

std::uint64_t boot_clock_ms();

}  // namespace muster::fence
