#pragma once
#include "schemas/box/requests.hpp"

#include <memory>

namespace muster::instances {

/// Gives clients access to the files of containers and volumes. See `instance_store` for the rules
/// on threads.
class instance_file_access {
public:
  instance_file_access() = default;
  instance_file_access(const instance_file_access&) = delete;
  instance_file_access& operator=(const instance_file_access&) = delete;
  virtual ~instance_file_access() = default;

  /// Opens an SFTP connection to a container's root file system: see `instance_runtime::files`.
  virtual result<int> serve_files(const container& c) = 0;
  /// Opens an SFTP connection whose root is a host directory. Symbolic links cannot leave it.
  virtual result<int> files_below(const std::string& directory) = 0;
  /// Blocks new changes to the container's files while the returned object exists.
  virtual std::shared_ptr<void> block_file_access(object_id id) = 0;
};

}  // namespace muster::instances
