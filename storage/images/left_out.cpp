#include "storage/images/left_out.hpp"

#include "storage/disk/write_all.hpp"

#include <algorithm>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <unistd.h>

namespace muster::storage {

namespace {

failure report_failure(const char* action, const std::string& path, int code) {
  return fail(errc::refused, std::string("Failed to ") + action + " the list of omitted files " +
                                 path + ": " + std::strerror(code) + ". Check that file system");
}

}  // namespace

std::string left_out_entry(std::string_view kind, std::string_view path) {
  constexpr std::size_t path_bytes_max = 200;
  auto line = std::string(kind) + " " + std::string(path.substr(0, path_bytes_max));
  std::ranges::replace_if(line, [](char c) { return c < ' ' || c > '~'; }, '?');
  return line;
}

left_out_report::left_out_report(const std::string& directory, const std::string& name)
    : path_(directory + name),
      file_(::open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)),
      open_error_(errno) {}

status left_out_report::add(std::string_view kind, std::string_view path) {
  return add(left_out_entry(kind, path));
}

status left_out_report::add(const std::string& entry) {
  if (file_.fd < 0) return report_failure("create", path_, open_error_);
  if (++entries_ > left_out_entries_max) return ok();
  return write_all(file_.fd, entry + "\n") ? ok() : report_failure("write", path_, errno);
}

status take_left_out(const std::string& directory, std::set<std::string>& entries,
                     const std::string& name) {
  const auto path = directory + name;
  std::ifstream in(path);
  if (!in) return errno == ENOENT ? ok() : report_failure("open", path, errno);
  for (std::string line; std::getline(in, line);) entries.insert(line);
  if (in.bad()) return report_failure("read", path, errno);
  return ::unlink(path.c_str()) == 0 ? ok() : report_failure("delete", path, errno);
}

}  // namespace muster::storage
