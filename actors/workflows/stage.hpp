#pragma once
#include "actors/instances/container_files.hpp"

#include <memory>

namespace muster::workflows {

/// A temporary directory for long work, on the disk that holds a pool's instances. Only root can
/// read it, and it is deleted with this object.
class stage {
public:
  static result<std::shared_ptr<stage>> begin(const std::string& data_dir,
                                              const std::string& pool = "default");
  stage(std::string data_dir, std::string folder, instances::container_lock held)
      : data_dir_(std::move(data_dir)), folder_(std::move(folder)), held_(std::move(held)) {}
  stage(const stage&) = delete;
  stage& operator=(const stage&) = delete;
  ~stage();
  [[nodiscard]] const std::string& folder() const { return folder_; }

private:
  std::string data_dir_;
  std::string folder_;
  instances::container_lock held_;
};

/// Deletes the temporary directories that a killed process left behind.
void drop_left_stages(const std::string& data_dir);

}  // namespace muster::workflows
