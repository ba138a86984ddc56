#pragma once
#include "storage/instances/container_files.hpp"

#include <memory>

namespace muster::workflows {

/// A temporary directory for long work, on the disk that holds a pool's instances. Only root can
/// read it, and it is deleted with this object.
class staging_directory {
public:
  static result<std::shared_ptr<staging_directory>> begin(const std::string& data_dir,
                                                          const std::string& pool = {});
  staging_directory(std::string data_dir, std::string directory, instances::container_lock held)
      : data_dir_(std::move(data_dir)), directory_(std::move(directory)), held_(std::move(held)) {}
  staging_directory(const staging_directory&) = delete;
  staging_directory& operator=(const staging_directory&) = delete;
  ~staging_directory();
  [[nodiscard]] const std::string& path() const { return directory_; }

private:
  std::string data_dir_;
  std::string directory_;
  instances::container_lock held_;
};

/// Deletes the temporary directories that a killed process left behind.
void remove_abandoned_staging(const std::string& data_dir);

}  // namespace muster::workflows
