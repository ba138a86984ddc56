#include "storage/images/left_out.hpp"

#include "storage/disk/write_all.hpp"

#include <algorithm>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <unistd.h>

namespace muster::storage {

namespace {

constexpr const char* left_out_name = "/left-out";

failure report_failure(const char* action, const std::string& path, int code) {
  return fail(errc::refused, std::string("Failed to ") + action + " the list of omitted files " +
                                 path + ": " + std::strerror(code) + ". Check the storage pool");
}

}  // namespace

left_out_report::left_out_report(const std::string& directory)
    : path_(directory + left_out_name),
      file_(::open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)),
      open_error_(errno) {}

status left_out_report::add(std::string_view kind, std::string_view path) {
  constexpr std::size_t entries_max = 1000;
  constexpr std::size_t path_bytes_max = 200;
  if (file_.fd < 0) return report_failure("create", path_, open_error_);
  if (++entries_ > entries_max) return ok();  // the warning has room for far fewer
  auto line = std::string(kind) + " " + std::string(path.substr(0, path_bytes_max));
  std::ranges::replace_if(line, [](char c) { return c < ' ' || c > '~'; }, '?');
  return write_all(file_.fd, line + "\n") ? ok() : report_failure("write", path_, errno);
}

status take_left_out(const std::string& directory, std::set<std::string>& entries) {
  const auto path = directory + left_out_name;
  std::ifstream in(path);
  if (!in) return errno == ENOENT ? ok() : report_failure("open", path, errno);
  for (std::string line; std::getline(in, line);) entries.insert(line);
  if (in.bad()) return report_failure("read", path, errno);
  return ::unlink(path.c_str()) == 0 ? ok() : report_failure("delete", path, errno);
}

}  // namespace muster::storage
