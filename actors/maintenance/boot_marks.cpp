#include "actors/maintenance/boot_marks.hpp"

#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"

#include <ctime>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::maintenance {

namespace {

std::string shutdown_mark(const std::string& data_dir) {
  return data_dir + paths::maintenance + "/shutdown";
}

}  // namespace

status mark_shutdown_begun(const std::string& data_dir) {
  ::mkdir((data_dir + paths::maintenance).c_str(), 0700);
  return storage::write_passing_file(shutdown_mark(data_dir), instances::current_boot());
}

void mark_shutdown_finished(const std::string& data_dir) {
  ::unlink(shutdown_mark(data_dir).c_str());
}

bool is_shutdown_unfinished(const std::string& data_dir) {
  constexpr std::time_t age_s_max = 1500;
  const auto boot = storage::read_file(shutdown_mark(data_dir));
  struct stat mark{};
  return boot && *boot == instances::current_boot() &&
         ::stat(shutdown_mark(data_dir).c_str(), &mark) == 0 &&
         std::time(nullptr) - mark.st_mtime < age_s_max;
}

}  // namespace muster::maintenance
