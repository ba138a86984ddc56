#pragma once
#include <string>

namespace muster::doctor {

struct options {
  std::string data_dir;
  std::string address;
  std::string token;
  bool as_json = false;
  bool shows_all = false;
  bool checks_vms = false;
};

/// Runs all checks and prints the findings. Returns the exit code that docs/how-to/doctor.md
/// describes.
int run(const options& with);

}  // namespace muster::doctor
