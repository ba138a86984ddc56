
#include "actors/host/limits/user_ids.hpp"
#include "tools/box/devices/lxc_handle.hpp"

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>

/// What liblxc alone takes to start a container: muster-bare-start FOLDER ROUNDS. FOLDER/rootfs is
/// its root; milliseconds, one round a line.
int main(int argc, char** argv) {
  using namespace muster::instances;
  if (argc != 3) return std::fprintf(stderr, "muster-bare-start FOLDER ROUNDS\n"), 2;
  const std::string folder = argv[1];
  const auto ids = granted_range("root");
  if (!ids) return std::fprintf(stderr, "%s\n", ids.error().detail.c_str()), 1;
  const auto range = " 0 " + std::to_string(ids->base) + " " + std::to_string(ids->count);
  const std::pair<const char*, std::string> lines[] = {
      {"lxc.include", "/usr/share/lxc/config/common.conf"},
      {"lxc.include", "/usr/share/lxc/config/userns.conf"},
      {"lxc.idmap", "u" + range},
      {"lxc.idmap", "g" + range},
      {"lxc.rootfs.path", "dir:" + folder + "/rootfs"},
      {"lxc.uts.name", "bare"}};
  for (int left = std::atoi(argv[2]); left > 0; --left) {
    const lxc_ptr lxc(lxc_container_new("bare", folder.c_str()));
    lxc->clear_config(lxc.get());
    for (const auto& [key, value] : lines)
      if (!lxc->set_config_item(lxc.get(), key, value.c_str()))
        return std::fprintf(stderr, "liblxc does not take %s\n", key), 1;
    lxc->want_daemonize(lxc.get(), true);
    const auto began = std::chrono::steady_clock::now();
    if (!lxc->start(lxc.get(), 0, nullptr)) return std::fprintf(stderr, "it does not start\n"), 1;
    const std::chrono::duration<double, std::milli> took = std::chrono::steady_clock::now() - began;
    std::printf("%.3f\n", took.count());
    lxc->stop(lxc.get());
  }
  return 0;
}
