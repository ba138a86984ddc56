#pragma once
#include "schemas/basic/strong.hpp"

#include <map>
#include <string>
#include <thread>

namespace muster::networks {

/// A network namespace in which packets are logged: the host's, or a network's router.
struct log_namespace {
  std::string router;  ///< path of the router's namespace file; empty for the host
  project_id home;     ///< the project whose ACLs apply in this namespace
  auto operator<=>(const log_namespace&) const = default;
};

/// Writes the packets that ACL rules log to one file per ACL, from a reader thread. Not
/// thread-safe.
class acl_log {
public:
  explicit acl_log(std::string data_dir) : data_dir_(std::move(data_dir)) {}
  acl_log(const acl_log&) = delete;
  acl_log& operator=(const acl_log&) = delete;
  ~acl_log();
  /// Replaces the set of namespaces whose logged packets are read.
  void listen_in(const std::map<log_namespace, std::uint64_t>& places);

private:
  void stop();

  std::string data_dir_;
  /// The namespaces that are being read, each with its inode.
  std::map<log_namespace, std::uint64_t> places_;
  int stop_pipe_ = -1;  ///< write end of a pipe; closing it stops the reader thread
  std::thread reader_;
};

}  // namespace muster::networks
