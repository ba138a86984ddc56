#include "actors/workflows/migration/rsync_relay.hpp"

#include "actors/rpc/caller.hpp"
#include "schemas/basic/limits.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/threads/tasks.hpp"

#include <cerrno>
#include <cstring>
#include <unistd.h>

namespace muster::workflows {

namespace {

/// Relays from the WebSocket to rsync until a text message marks the end. Data for an rsync that
/// has exited is dropped.
status relay_to_rsync(blocking_websocket& line, int to,
                      std::chrono::steady_clock::time_point deadline,
                      const std::function<void(std::size_t)>& count) {
  bool is_open = true;
  for (;;) {
    auto m = line.receive(deadline);
    const bool keep_going = m && m->op == ws_op::binary;
    if (keep_going) count(m->data.size());
    if (keep_going && is_open) is_open = storage::write_all(to, m->data);
    if (keep_going) continue;
    ::close(to);
    return m ? ok() : status(m.error());
  }
}

}  // namespace

status relay_rsync(blocking_websocket& line, int to, int from,
                   const std::function<void(std::size_t)>& count) {
  constexpr std::size_t part_bytes = 32u << 10;
  const auto deadline = std::chrono::steady_clock::now() + limits::order_time_max;
  auto taken = storage::start_task("relay to rsync",
                                   [&] { return relay_to_rsync(line, to, deadline, count); });
  std::string part(part_bytes, '\0');
  auto given = ok();
  for (ssize_t n = 1; n != 0;) {
    n = ::read(from, part.data(), part.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) {
      // Send no end marker after an error: it would signal a complete transfer.
      given =
          fail(errc::unavailable, std::string("cannot read from rsync: ") + std::strerror(errno));
      break;
    }
    const auto what = std::string_view(part).substr(0, static_cast<std::size_t>(n));
    if (given) count(what.size());
    if (given) given = line.send(n > 0 ? ws_op::binary : ws_op::text, what, deadline);
  }
  if (!given) line.close();  // otherwise the receiving side would wait forever
  auto done = taken.get();
  if (!(given && done) && std::chrono::steady_clock::now() >= deadline)
    return fail(errc::timed_out, "The transfer has reached the limit of " +
                                     std::to_string(limits::order_time_max.count()) +
                                     " minutes: use an export and an import instead");
  return given ? done : given;
}

}  // namespace muster::workflows
