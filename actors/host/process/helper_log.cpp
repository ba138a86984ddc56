#include "actors/host/process/helper_log.hpp"

#include "schemas/basic/log_lines.hpp"
#include "storage/disk/write_all.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::host {

namespace {

constexpr char log_line_mark = '\x1e';  // ASCII's record separator
/// Leaves room for the helper's error in the 16 KiB of standard error that musterd reads.
constexpr std::size_t logged_bytes_max = 8U << 10;

pid_t logging_process = 0;
std::atomic<std::size_t> logged_bytes = 0;

void write_marked_line(log_part /*part*/, log_level /*level*/, const std::string& text) {
  if (::getpid() != logging_process) return;
  auto line = text;
  std::ranges::replace(line, '\n', ' ');
  line = log_line_mark + line + '\n';
  if (logged_bytes.fetch_add(line.size()) + line.size() > logged_bytes_max) return;
  (void)storage::write_all(STDERR_FILENO, line);  // a failed write cannot be logged
}

}  // namespace

void log_to_standard_error() {
  logging_process = ::getpid();
  least_logged[static_cast<std::size_t>(log_part::server)] = log_level::debug;
  line_writer = write_marked_line;
}

std::string log_helper_lines(std::string_view command, std::string_view errors) {
  std::string rest;
  for (;;) {
    const auto mark = errors.find(log_line_mark);
    const auto end = errors.find('\n', mark);
    if (end == std::string_view::npos) return rest.append(errors);
    rest.append(errors.substr(0, mark));
    log_line(log_part::server, log_level::debug,
             "muster-box " + std::string(command) + ": " +
                 std::string(errors.substr(mark + 1, end - mark - 1)));
    errors.remove_prefix(end + 1);
  }
}

}  // namespace muster::host
