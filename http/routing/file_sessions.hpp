#pragma once
#include "actors/workflows/sessions/sftp_client.hpp"
#include "storage/threads/idle_pool.hpp"

namespace muster::http {

/// Connections to files that requests have left, for the next request about the same instance: who
/// pushes a thousand files sends a request for each. Thread-safe.
class file_sessions : public storage::idle_pool<std::unique_ptr<workflows::sftp_client>> {
public:
  file_sessions()
      : idle_pool({.idle_time_max = std::chrono::seconds(5), .for_each_max = 64, .total_max = 64}) {
  }
};

}  // namespace muster::http
