#include "schemas/basic/result.hpp"

#include "schemas/basic/log_lines.hpp"

#include <cstdio>
#include <cstdlib>
#include <stdexcept>

namespace muster {

void throw_bad_result_access(const failure* held) {
  throw std::logic_error(held ? "The value of a failed result was read: " + held->detail
                              : "The failure of a successful result was read");
}

void add_context(failure& to, std::string_view what) {
  to.detail = std::string(what) + ": " + to.detail;
}

void log_ignored_error(const failure& ignored, std::string_view reason) {
  if (is_logged(log_part::server, log_level::debug))
    log_line(log_part::server, log_level::debug,
             "Ignoring an error, because " + std::string(reason) + ": " + ignored.detail);
}

void log_unhandled_error(const failure& unhandled, std::string_view what) {
  log_line(log_part::server, log_level::warning, std::string(what) + ": " + unhandled.detail);
}

void broken(std::string_view what, const char* file, int line) {
  std::fprintf(stderr, "musterd: broken invariant: %.*s (%s:%d)\n", static_cast<int>(what.size()),
               what.data(), file, line);
  std::abort();
}

}  // namespace muster
