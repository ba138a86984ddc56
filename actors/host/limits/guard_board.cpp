#include "actors/host/limits/guard_board.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <fstream>
#include <signal.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <utility>

namespace muster::fence {

namespace {

constexpr std::size_t containers_max = 4000;
/// By default, Linux writes a changed page to the disk within this time.
constexpr std::uint64_t writeback_ms_max = 35'000;

/// First part of the id of this boot.
std::uint64_t boot_number() {
  const auto id = storage::read_file("/proc/sys/kernel/random/boot_id", 64);
  std::uint64_t number = 0;
  if (id) std::memcpy(&number, id->data(), std::min(id->size(), sizeof number));
  return number;
}

}  // namespace

struct guard_board::page {
  std::atomic<std::uint64_t> boot;
  std::atomic<std::uint64_t> until_ms;
  std::atomic<std::uint64_t> ends;
  std::array<std::atomic<std::uint64_t>, containers_max> containers;  ///< 0: free
  std::atomic<std::uint64_t> has_unseen_end;
  watchdog_fields watchdog;  ///< new fields come last, because older guards map a shorter file
  std::atomic<std::uint64_t> alive_at_ms;
};
static_assert(std::atomic<std::uint64_t>::is_always_lock_free);

result<guard_board> guard_board::open(const std::string& data_dir) {
  auto path = data_dir + paths::guard;
  const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  void* at = MAP_FAILED;
  if (fd >= 0 && ::ftruncate(fd, sizeof(page)) == 0)
    at = ::mmap(nullptr, sizeof(page), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (at == MAP_FAILED) {
    const auto why = std::string(std::strerror(errno));
    if (fd >= 0) ::close(fd);
    return fail(errc::unavailable, "cannot open " + path + ": " + why);
  }
  guard_board board(std::move(path), fd, static_cast<page*>(at));
  if (const auto now = boot_number(); board.all_->boot != now) {
    board.all_->until_ms = 0;
    board.all_->watchdog.armed_device = 0;
    board.all_->watchdog.error = 0;
    if (board.all_->alive_at_ms != 0) board.all_->alive_at_ms += writeback_ms_max;
    board.all_->boot = now;
  }
  return board;
}

bool guard_board::exists_in(const std::string& data_dir) {
  return ::access((data_dir + paths::guard).c_str(), F_OK) == 0;
}

guard_board::guard_board(guard_board&& other) noexcept
    : path_(std::move(other.path_)),
      fd_(std::exchange(other.fd_, -1)),
      all_(std::exchange(other.all_, nullptr)) {}

guard_board::~guard_board() {
  if (all_) ::munmap(all_, sizeof(page));
  if (fd_ >= 0) ::close(fd_);
}

std::uint64_t guard_board::until_ms() const { return all_->until_ms; }
void guard_board::set_until(std::uint64_t ms) const { all_->until_ms = ms; }
std::uint64_t guard_board::alive_at_ms() const { return all_->alive_at_ms; }
void guard_board::set_alive_at(std::uint64_t ms) const { all_->alive_at_ms = ms; }
watchdog_fields& guard_board::watchdog() const { return all_->watchdog; }
std::uint64_t guard_board::ends() const { return all_->ends; }
void guard_board::count_end() const {
  ++all_->ends;
  all_->has_unseen_end = 1;
}
bool guard_board::take_unseen_end() const { return all_->has_unseen_end.exchange(0) != 0; }

status guard_board::add(object_id container) const {
  auto& all = all_->containers;
  if (std::find(all.begin(), all.end(), container.value) != all.end()) return ok();
  for (auto& place : all) {
    std::uint64_t free = 0;
    if (place.compare_exchange_strong(free, container.value)) return ok();
  }
  return fail(errc::refused, "this member has reached its limit of " +
                                 std::to_string(containers_max) +
                                 " protected containers: start the instance on another member");
}

void guard_board::keep_only(const std::set<object_id>& containers) const {
  for (auto& place : all_->containers)
    if (const auto id = place.load(); id != 0 && !containers.contains({id})) place = 0;
}

std::set<object_id> guard_board::containers() const {
  std::set<object_id> all;
  for (const auto& place : all_->containers)
    if (const auto id = place.load(); id != 0) all.insert({id});
  return all;
}

/// The guard holds a lock on the file for as long as it lives.
bool guard_board::has_guard() const {
  const storage::descriptor other(::open(path_.c_str(), O_RDONLY | O_CLOEXEC));
  return ::flock(other.fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

bool guard_board::become_guard() const { return ::flock(fd_, LOCK_EX | LOCK_NB) == 0; }

void guard_board::resign() const { ::flock(fd_, LOCK_UN); }

bool guard_board::is_gone() const {
  struct stat own{};
  return ::fstat(fd_, &own) != 0 || own.st_nlink == 0;
}

std::uint64_t boot_clock_ms() {
  timespec t{};
  ::clock_gettime(CLOCK_BOOTTIME, &t);
  return static_cast<std::uint64_t>(t.tv_sec) * 1000 +
         static_cast<std::uint64_t>(t.tv_nsec) / 1'000'000;
}

}  // namespace muster::fence
