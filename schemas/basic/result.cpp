#include "schemas/basic/result.hpp"

#include <cstdio>
#include <cstdlib>
#include <stdexcept>

namespace muster {

void throw_bad_result_access(const failure* held) {
  throw std::logic_error(held ? "The value of a failed result was read: " + held->detail
                              : "The failure of a successful result was read");
}

void broken(std::string_view what, const char* file, int line) {
  std::fprintf(stderr, "musterd: broken invariant: %.*s (%s:%d)\n", static_cast<int>(what.size()),
               what.data(), file, line);
  std::abort();
}

}  // namespace muster
