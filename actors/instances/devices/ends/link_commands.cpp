#include "actors/instances/devices/ends/link_commands.hpp"

#include "actors/instances/box/process.hpp"

#include <linux/magic.h>
#include <net/if.h>
#include <sys/vfs.h>

namespace muster::instances {

namespace {

constexpr auto command_time_max = std::chrono::seconds(10);

}  // namespace

status run(const command_words& command) {
  auto done = run_program(command, command_time_max);
  return done ? ok() : status(done.error());
}

std::string network_of(pid_t process) { return "/proc/" + std::to_string(process) + "/ns/net"; }

bool is_network(const std::string& file) {
  struct statfs about {};
  return ::statfs(file.c_str(), &about) == 0 && about.f_type == NSFS_MAGIC;
}

bool is_link(const std::string& name) { return ::if_nametoindex(name.c_str()) != 0; }

result<std::string> say_in(const std::string& network, const command_words& command) {
  command_words all{"nsenter", "--net=" + network, "--"};
  all.insert(all.end(), command.begin(), command.end());
  return run_program(all, command_time_max);
}

status run_in(const std::string& network, const command_words& command) {
  auto done = say_in(network, command);
  return done ? ok() : status(done.error());
}

status run_in(pid_t init, const command_words& command) {
  return run_in(network_of(init), command);
}

}  // namespace muster::instances
