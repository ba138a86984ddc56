#pragma once
#include "actors/instances/container_files.hpp"

#include <memory>

namespace muster::workflows {

/// A folder for long work, on the disk that has the instances of a pool. Only root sees what lies
/// there, and it goes with this.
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

/// Those of a process that was killed.
void drop_left_stages(const std::string& data_dir);

}  // namespace muster::workflows
