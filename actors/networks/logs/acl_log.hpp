#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/basic/strong.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/threads/tasks.hpp"

#include <map>
#include <memory>
#include <string>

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
  /// Replaces the set of namespaces whose logged packets are read. Each has its inode. If a
  /// namespace cannot be read, the others are read, and the next call tries that namespace again.
  status listen_in(const std::map<log_namespace, std::uint64_t>& places);

private:
  void stop();

  std::string data_dir_;
  /// By namespace and its inode. A socket stays open while its namespace is wanted: the kernel
  /// refuses a new socket as long as a forked child holds a copy of the old one.
  std::map<std::pair<log_namespace, std::uint64_t>, std::shared_ptr<const storage::descriptor>>
      sockets_;
  int stop_pipe_ = -1;  ///< write end of a pipe; closing it stops the reader thread
  storage::task<> reader_;
};

}  // namespace muster::networks
