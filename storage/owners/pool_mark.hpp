#pragma once
#include "schemas/basic/result.hpp"

#include <optional>
#include <string>
#include <vector>

/// Records which server owns a storage pool. The pool's directory has an ownership mark that names
/// the one data directory that uses the pool; the pool's name, label and contents prove nothing.
/// The mark is an extended attribute, or a file where attributes are not supported.
namespace muster::storage {

/// The name of the file that holds a pool's ownership mark. An empty file of this name lets any
/// server take over the pool's directory, whatever the extended attribute says.
constexpr const char* pool_mark_name = ".muster-pool";

struct pool_mark {
  std::string number;    ///< id of the data directory
  std::string data_dir;  ///< path of the data directory when the mark was written
  std::string cluster;   ///< the server's cluster when the mark was written
  std::string server;    ///< the server's name in that cluster
  bool operator==(const pool_mark&) const = default;
};

/// Returns the id of a data directory, from DIR/number. The id is generated once, and is kept when
/// the server joins another cluster.
result<std::string> data_directory_id(const std::string& data_dir);

std::optional<pool_mark> load_pool_mark(const std::string& directory);
bool is_released(const std::string& directory);
status store_pool_mark(const std::string& directory, const pool_mark& whose);
void remove_pool_mark(const std::string& directory);
/// Returns whether a pool's ownership mark names another data directory that exists on this host.
bool is_used_elsewhere(const pool_mark& mark, const std::string& data_dir);

/// Returns the names of the pools that the data directory owns. Only these may be cleaned up.
/// Like a pool that is not mounted, a pool that hangs is left out.
std::vector<std::string> own_pools(const std::string& data_dir);
bool is_own_pool(const std::string& data_dir, const std::string& pool);

}  // namespace muster::storage
