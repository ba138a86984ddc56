#include "actors/host/qemu/memory_dump.hpp"

#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/qmp.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/vm_files.hpp"

#include <fcntl.h>
#include <poll.h>

namespace muster::instances::vms {

namespace {

class running_dump {
public:
  running_dump(std::string run, container_lock lock, int output)
      : run_(std::move(run)), lock_(std::move(lock)), output_(output) {}
  running_dump(const running_dump&) = delete;
  running_dump& operator=(const running_dump&) = delete;
  /// Keeps the lock until QEMU has noticed the closed pipe, because QEMU then resumes the guest.
  ~running_dump() {
    ::close(output_);
    try {
      ignore_error(outcome(), "the reader of the dump already has its result, or has given up");
    } catch (const std::exception&) {
      return;  // the lock must be released in any case
    }
  }

  [[nodiscard]] result<std::string> next() const {
    constexpr int silence_ms_max = 60'000;
    if (pollfd ready{output_, POLLIN, 0};
        std::chrono::steady_clock::now() > deadline_ || ::poll(&ready, 1, silence_ms_max) != 1)
      return fail(errc::timed_out, "the memory dump has timed out");
    std::string part(64U << 10, '\0');
    const auto size = ::read(output_, part.data(), part.size());
    if (size < 0) return errno_failure("read the memory dump");
    MUSTER_TRY(size == 0 ? outcome() : ok());
    part.resize(static_cast<std::size_t>(size));
    return part;
  }

private:
  [[nodiscard]] status outcome() const {
    qmp qemu(run_);
    const auto is_over = [&]() -> result<bool> {
      const auto now = qemu.query_status("query-dump");
      MUSTER_TRY(now);
      if (*now == "failed") return fail(errc::refused, "QEMU failed to dump the memory");
      return *now != "active";
    };
    return wait_until(is_over, std::chrono::seconds(30), "the memory dump did not end");
  }

  const std::string run_;
  const container_lock lock_;
  const int output_;
  const std::chrono::steady_clock::time_point deadline_ =
      std::chrono::steady_clock::now() + std::chrono::minutes(30);
};

}  // namespace

result<dump_reader> dump_memory(const std::string& directory, const std::string& format) {
  std::optional<container_lock> lock;
  const auto is_locked = [&]() -> result<bool> {
    if (auto taken = container_lock::take(directory, container_lock::when_held::refuse))
      lock.emplace(std::move(*taken));
    return lock.has_value();
  };
  const auto locked = wait_until(is_locked, std::chrono::seconds(5),
                                 "another operation is using the VM: try again");
  if (!lock) return locked.error();
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return errno_failure("create a pipe");
  const auto dump = std::make_shared<running_dump>(directory + run_name, *std::move(lock), ends[0]);
  qmp qemu(directory + run_name);
  MUSTER_TRY(qemu.pass_descriptor("dump", storage::descriptor(ends[1]).fd));
  MUSTER_TRY(qemu.execute(
      "dump-guest-memory",
      {{"paging", false}, {"protocol", "fd:dump"}, {"format", format}, {"detach", true}}));
  return dump_reader([dump] { return dump->next(); });
}

}  // namespace muster::instances::vms
