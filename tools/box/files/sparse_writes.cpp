#include "tools/box/files/sparse_writes.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstring>
#include <fcntl.h>
#include <future>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <string>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr std::uint32_t intercepted_bytes_min = 64U << 10;
constexpr std::size_t intercepted_bytes_max = 16U << 20;  // restic writes chunks of at most 8 MiB
constexpr std::size_t sparse_block_bytes = 4096;

/// Installs the seccomp filter that intercepts large writes. Returns the descriptor on which the
/// intercepted calls arrive, or -1 if the kernel does not support that.
int install_write_filter() {
  // The offsets below, and the arguments of pwrite and fallocate, are those of 64-bit little-endian
  // systems.
  if (sizeof(long) != 8 || std::endian::native != std::endian::little) return -1;
  constexpr std::uint32_t arguments = offsetof(seccomp_data, args);
  constexpr std::uint16_t load = BPF_LD | BPF_W | BPF_ABS;
  constexpr std::uint16_t equals = BPF_JMP | BPF_JEQ | BPF_K;
  std::array<sock_filter, 11> program{{
      {load, 0, 0, offsetof(seccomp_data, nr)},
      {equals, 0, 2, SYS_pwrite64},
      {load, 0, 0, arguments + 2 * 8},  // load the byte count of pwrite
      {BPF_JMP | BPF_JA, 0, 0, 4},
      {equals, 0, 5, SYS_fallocate},
      {load, 0, 0, arguments + 3 * 8 + 4},  // load the high 32 bits of fallocate's length
      {equals, 0, 2, 0},
      {load, 0, 0, arguments + 3 * 8},
      {BPF_JMP | BPF_JGE | BPF_K, 0, 1, intercepted_bytes_min},
      {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_USER_NOTIF},
      {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW},
  }};
  const sock_fprog filter{program.size(), program.data()};
  return static_cast<int>(
      ::syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &filter));
}

/// Writes `data` with holes in place of its zero blocks. Returns false if the original write call
/// must be executed instead.
bool write_with_holes(int file, off_t offset, std::string_view data) {
  static constexpr std::array<char, sparse_block_bytes> zeros{};
  const auto is_zero = [&](std::size_t at) {
    return data.size() - at >= zeros.size() &&
           std::memcmp(data.data() + at, zeros.data(), zeros.size()) == 0;
  };
  const auto next_block = [&](std::size_t at) {
    const auto within = (static_cast<std::size_t>(offset) + at) % sparse_block_bytes;
    return std::min(data.size(), at + sparse_block_bytes - within);
  };
  // Data that is all zeros becomes one hole even if it is unaligned, so that the blocks at its ends
  // are not allocated.
  const bool is_all_zero =
      data[0] == 0 && std::memcmp(data.data(), data.data() + 1, data.size() - 1) == 0;
  for (std::size_t at = 0, end = 0; at < data.size(); at = end) {
    const bool is_hole = is_all_zero || is_zero(at);
    end = is_all_zero ? data.size() : next_block(at);
    while (end < data.size() && is_zero(end) == is_hole) end = next_block(end);
    if (!is_hole && end - at == data.size()) return false;
    const auto start = offset + static_cast<off_t>(at);
    const auto length = static_cast<off_t>(end - at);
    if (is_hole ? ::fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, start, length) != 0
                : ::pwrite(file, data.data() + at, end - at, start) != length)
      return false;
  }
  return true;
}

/// Executes one intercepted call. Returns its result, or -1 if the kernel should execute it.
std::int64_t serve_write(int listener, seccomp_notif& call, std::string& buffer) {
  const auto& args = call.data.args;
  const auto path = "/proc/" + std::to_string(call.pid) + "/fd/" + std::to_string(args[0]);
  struct stat about{};
  if (::stat(path.c_str(), &about) != 0 || !S_ISREG(about.st_mode)) return -1;
  const storage::descriptor file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  // Checks that the intercepted call is still pending. After a signal, its process may have reused
  // the descriptor or the memory.
  const auto still_waits = [&] {
    return file.fd >= 0 && ::ioctl(listener, SECCOMP_IOCTL_NOTIF_ID_VALID, &call.id) == 0;
  };
  if (call.data.nr == SYS_fallocate) {
    const auto last_byte = static_cast<off_t>(args[2] + args[3] - 1);
    return args[1] == 0 && still_waits() && ::fallocate(file.fd, 0, last_byte, 1) == 0 ? 0 : -1;
  }
  if (args[2] > intercepted_bytes_max ||
      args[3] + args[2] > static_cast<std::uint64_t>(about.st_size))
    return -1;
  buffer.resize(args[2]);
  const iovec here{buffer.data(), buffer.size()};
  const iovec there{std::bit_cast<void*>(static_cast<std::uintptr_t>(args[1])), buffer.size()};
  const auto got = ::process_vm_readv(static_cast<pid_t>(call.pid), &here, 1, &there, 1, 0);
  if (got != static_cast<ssize_t>(buffer.size()) || !still_waits()) return -1;
  return write_with_holes(file.fd, static_cast<off_t>(args[3]), buffer) ? got : -1;
}

void serve_writes(const std::stop_token& stop, int listener) {
  constexpr int poll_ms = 50;
  constexpr std::uint64_t calls_per_report = 256;
  std::string buffer;
  for (std::uint64_t served = 0; listener >= 0 && !stop.stop_requested();) {
    pollfd waiting{listener, POLLIN, 0};
    seccomp_notif call{};
    if (::poll(&waiting, 1, poll_ms) != 1 ||
        ::ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &call) != 0)
      continue;
    const auto value = serve_write(listener, call, buffer);
    // Report progress here, because these writes are missing from the child's I/O counters: see
    // external_program.hpp.
    if (value > 0 && ++served % calls_per_report == 0) (void)storage::write_all(STDOUT_FILENO, ".");
    seccomp_notif_resp answer{call.id, std::max<std::int64_t>(value, 0), 0,
                              value < 0 ? std::uint32_t{SECCOMP_USER_NOTIF_FLAG_CONTINUE} : 0};
    ::ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);
  }
}

}  // namespace

sparse_writes::sparse_writes() {
  std::promise<int> installed;
  // The thread starts first, so that the filter does not apply to its own calls.
  server_ = std::jthread([listener = installed.get_future()](const std::stop_token& stop) mutable {
    const storage::descriptor calls(listener.get());
    serve_writes(stop, calls.fd);
  });
  installed.set_value(install_write_filter());
}

}  // namespace muster::instances
