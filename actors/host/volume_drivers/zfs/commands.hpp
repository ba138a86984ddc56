#pragma once
#include "actors/host/process/process.hpp"

namespace muster::zfs {

inline constexpr const char* package =
    "zfsutils-linux, with zfs-dkms (version 2.2 or later, from contrib; on Debian 12 from "
    "bookworm-backports)";
inline constexpr std::chrono::minutes command_timeout{2};

inline result<std::string> output_of(const std::vector<std::string>& command) {
  return host::program_output(command, command_timeout, package);
}

inline status run(const std::vector<std::string>& command) {
  const auto output = output_of(command);
  return output ? ok() : output.error();
}

inline bool is_missing(const failure& error) {
  return error.detail.find("dataset does not exist") != std::string::npos;
}

inline result<std::string> property_of(const std::string& dataset, const std::string& name) {
  return output_of({"zfs", "get", "-Hp", "-o", "value", name, dataset});
}

inline std::string zpool_of(const std::string& dataset) {
  return dataset.substr(0, dataset.find('/'));
}

}  // namespace muster::zfs
