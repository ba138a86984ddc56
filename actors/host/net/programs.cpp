#include "actors/host/net/programs.hpp"

#include "actors/host/process/process.hpp"
#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <sys/mman.h>

namespace muster::host_net {

namespace {

constexpr auto program_timeout = std::chrono::seconds(10);

bool is_batch_argument(const std::string& text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return c > ' ' && c <= '~' && c != '"' && c != '\'' && c != '\\' && c != '#';
  });
}

}  // namespace

result<std::string> output_of(const netns& where, const arguments& command) {
  std::string output;
  const auto done = where.enter([&]() -> status {
    auto said = host::run_program(command, program_timeout);
    MUSTER_TRY(said);
    output = *std::move(said);
    return ok();
  });
  return done ? result<std::string>(std::move(output)) : done.error();
}

status run(const netns& where, const arguments& command) {
  const auto output = output_of(where, command);
  return output ? ok() : status(output.error());
}

status run_ip(const netns& where, arguments command) {
  command.insert(command.begin(), "ip");
  return run(where, command);
}

status add_link(const netns& where, const std::string& name, const arguments& settings) {
  arguments command{"link", "add", "name", name};
  command.insert(command.end(), settings.begin(), settings.end());
  return run_ip(where, command);
}

status set_link(const netns& where, const std::string& name, const arguments& settings) {
  arguments command{"link", "set", "dev", name};
  command.insert(command.end(), settings.begin(), settings.end());
  return run_ip(where, command);
}

status delete_link(const netns& where, const std::string& name) {
  return run_ip(where, {"link", "del", "dev", name});
}

status run_with_file(const netns& where, arguments command, const std::string& input) {
  const storage::descriptor file(::memfd_create("input", MFD_CLOEXEC));
  if (file.fd < 0 ||
      ::write(file.fd, input.data(), input.size()) != static_cast<ssize_t>(input.size()))
    return fail(errc::unavailable,
                "Failed to pass input to " + command.front() + ": " + std::strerror(errno));
  std::error_code failed;
  const auto process = std::filesystem::read_symlink("/proc/self", failed).string();
  const auto path = "/proc/" + process + "/fd/" + std::to_string(file.fd);
  command.push_back(path);
  auto done = run(where, command);
  if (done) return done;
  // Replace the path in the error message: it differs between attempts, and means nothing to the
  // user.
  auto why = done.error();
  for (auto at = why.detail.find(path); at != std::string::npos; at = why.detail.find(path, at))
    why.detail.replace(at, path.size(), "input");
  return why;
}

void batch::add(const arguments& command) {
  for (const auto& argument : command) {
    if (!is_batch_argument(argument))
      validity_ = fail(errc::bad_request, "Refusing to pass \"" + argument.substr(0, 80) +
                                              "\" to " + program_.front() + ": it is not one word");
    lines_ += argument + " ";
  }
  lines_ += "\n";
}

status batch::run(const netns& where) const {
  if (!validity_ || empty()) return validity_;
  auto command = program_;
  command.insert(command.end(), {"-force", "-batch"});
  return run_with_file(where, std::move(command), lines_);
}

}  // namespace muster::host_net
