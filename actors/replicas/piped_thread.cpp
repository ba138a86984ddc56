#include "actors/replicas/piped_thread.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_job.hpp"

#include <array>
#include <cstring>
#include <memory>
#include <poll.h>

namespace muster::replicas {

namespace {

status drain_pipe(const storage::descriptor& from, std::chrono::milliseconds idle_timeout,
                  const part_sink& take) {
  constexpr std::size_t part_bytes = 1U << 16;
  const auto part = std::make_unique_for_overwrite<char[]>(part_bytes);
  for (;;) {
    pollfd readable{from.fd, POLLIN, 0};
    const int ready = ::poll(&readable, 1, static_cast<int>(idle_timeout.count()));
    if (ready == 0)
      return fail(errc::timed_out, "Timed out reading the changes: the disk may be stalled");
    const auto n = ready < 0 ? -1 : ::read(from.fd, part.get(), part_bytes);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0)
      return fail(errc::unavailable,
                  std::string("Failed to read the changes: ") + std::strerror(errno));
    if (n == 0) return ok();
    MUSTER_TRY(take({part.get(), static_cast<std::size_t>(n)}));
  }
}

}  // namespace

status run_piped(const std::string& title, const std::function<status(int pipe)>& produce,
                 std::chrono::milliseconds idle_timeout, const part_sink& take, int& exit_code) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(errc::unavailable, std::string("Failed to create a pipe: ") + std::strerror(errno));
  storage::disk_job producer(title, std::bind_front(produce, ends[1]), ends[1]);
  ::close(ends[1]);
  auto drained = drain_pipe(storage::descriptor(ends[0]), idle_timeout, take);
  auto produced = producer.wait(std::chrono::seconds(10));
  MUSTER_TRY(drained);
  if (!produced && produced.error().code == errc::timed_out) return produced;
  exit_code = produced ? 0 : 1;
  return produced ? ok() : fail(errc::refused, produced.error().detail);
}

}  // namespace muster::replicas
