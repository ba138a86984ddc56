#include "storage/owners/pool_mark.hpp"

#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/owners/hanging_pools.hpp"

#include <filesystem>
#include <map>
#include <mutex>
#include <sstream>
#include <sys/xattr.h>
#include <unistd.h>

namespace muster::storage {

namespace fs = std::filesystem;

namespace {

constexpr std::size_t mark_bytes_max = 16u << 10;

/// Returns the name of the extended attribute that records a pool's owner. Root uses the trusted
/// namespace, which other users cannot access.
const char* attribute() { return ::geteuid() == 0 ? "trusted.muster.pool" : "user.muster.pool"; }

std::optional<std::string> content_of(const std::string& directory) {
  std::string text(mark_bytes_max, '\0');
  const auto size = ::getxattr(directory.c_str(), attribute(), text.data(), text.size());
  if (size >= 0) return text.substr(0, static_cast<std::size_t>(size));
  auto file = read_file(directory + "/" + pool_mark_name, mark_bytes_max);
  return file ? std::optional(*std::move(file)) : std::nullopt;
}

std::string first_line(const std::string& text) { return text.substr(0, text.find('\n')); }

}  // namespace

result<std::string> data_directory_id(const std::string& data_dir) {
  static std::mutex creation_mutex;  // the jobs of several pools must not each create an id
  const std::lock_guard guard(creation_mutex);
  if (const auto known = read_file(data_dir + paths::server_number, 4096); known && !known->empty())
    return first_line(*known);
  const auto fresh = read_file("/proc/sys/kernel/random/uuid");
  MUSTER_TRY(fresh);
  std::error_code failed;
  fs::create_directories(data_dir, failed);
  MUSTER_TRY(write_file_durably(data_dir + paths::server_number, *fresh));
  return first_line(*fresh);
}

std::optional<pool_mark> load_pool_mark(const std::string& directory) {
  const auto content = content_of(directory);
  if (!content) return std::nullopt;
  std::map<std::string, std::string> fields;
  std::istringstream lines(*content);
  for (std::string line; std::getline(lines, line);)
    if (const auto colon = line.find(": "); colon != std::string::npos)
      fields[line.substr(0, colon)] = line.substr(colon + 2);
  if (fields["number"].empty()) return std::nullopt;
  return pool_mark{fields["number"], fields["data directory"], fields["cluster"], fields["server"]};
}

bool is_released(const std::string& directory) {
  std::error_code failed;
  return fs::is_regular_file(directory + "/" + pool_mark_name, failed) &&
         fs::file_size(directory + "/" + pool_mark_name, failed) == 0;
}

status store_pool_mark(const std::string& directory, const pool_mark& whose) {
  const auto text = "number: " + whose.number + "\ndata directory: " + whose.data_dir +
                    "\ncluster: " + whose.cluster + "\nserver: " + whose.server + "\n";
  if (::setxattr(directory.c_str(), attribute(), text.data(), text.size(), 0) != 0)
    return write_file_durably(directory + "/" + pool_mark_name, text);
  MUSTER_TRY(sync_directory(directory));
  std::error_code failed;
  fs::remove(directory + "/" + pool_mark_name, failed);
  return ok();
}

void remove_pool_mark(const std::string& directory) {
  std::error_code failed;
  fs::remove(directory + "/" + pool_mark_name, failed);
  ::removexattr(directory.c_str(), attribute());
}

bool is_used_elsewhere(const pool_mark& mark, const std::string& data_dir) {
  std::error_code failed;
  if (mark.data_dir.empty() || fs::equivalent(mark.data_dir, data_dir, failed)) return false;
  const auto there = read_file(mark.data_dir + paths::server_number, 4096);
  return there && first_line(*there) == mark.number;
}

bool is_own_pool(const std::string& data_dir, const std::string& pool) {
  const auto mark = load_pool_mark(paths::pool(data_dir, pool));
  const auto own = read_file(data_dir + paths::server_number, 4096);
  return mark && own && mark->number == first_line(*own);
}

std::vector<std::string> own_pools(const std::string& data_dir) {
  const auto hanging = hanging_pools(data_dir);
  std::vector<std::string> all;
  std::error_code failed;
  for (const auto& pool : fs::directory_iterator(data_dir + paths::pools, failed))
    if (const auto name = pool.path().filename().string();
        !hanging.contains(name) && is_own_pool(data_dir, name))
      all.push_back(name);
  return all;
}

}  // namespace muster::storage
