#include "actors/host/personalities.hpp"

#include "schemas/basic/architectures.hpp"

#include <fstream>
#include <sys/personality.h>
#include <sys/utsname.h>
#include <unistd.h>

namespace muster::host {

namespace {

/// Returns whether the kernel runs 32-bit x86 programs. An x86_64 kernel can be built or booted
/// without support for 32-bit programs.
bool has_ia32_emulation() {
  std::ifstream command_line("/proc/cmdline");
  for (std::string word; command_line >> word;)
    if (word == "ia32_emulation=0" || word == "ia32_emulation=false" ||
        word == "ia32_emulation=off")
      return false;
  return ::access("/proc/sys/abi/vsyscall32", F_OK) == 0;
}

/// Returns whether the kernel accepts the personality PER_LINUX32. It refuses on the many arm64
/// processors that have no 32-bit mode. The test affects only the calling thread.
bool accepts_32_bit_personality() {
  const int before = ::personality(PER_LINUX32);
  if (before == -1) return false;
  ::personality(static_cast<unsigned long>(before));
  return true;
}

}  // namespace

std::vector<std::string> supported_architectures() {
  static const auto known = [] {
    utsname system{};
    ::uname(&system);
    const std::string native = system.machine;
    auto all = architectures::personalities_of(native);
    if (!(native == "x86_64" ? has_ia32_emulation() : accepts_32_bit_personality())) all.clear();
    all.insert(all.begin(), native);
    return all;
  }();
  return known;
}

}  // namespace muster::host
