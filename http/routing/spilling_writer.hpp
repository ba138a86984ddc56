#pragma once
#include "schemas/basic/result.hpp"
#include "storage/disk/descriptor.hpp"

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace muster::http {

/// What a producer does instead of waiting for a slow reader. By default, the producer waits.
struct slow_reader_policy {
  std::string spill_directory{};
  /// Is called every second while the producer waits. An error ends the write.
  std::function<status()> may_wait = [] { return ok(); };
};

/// Writes to a socket for a producer that must not wait for the reader, because other work on its
/// object waits for the producer. Once the reader has delayed the producer for a few seconds, the
/// rest passes through an unnamed file. While the file may not grow, the producer waits again.
class spilling_writer {
public:
  spilling_writer(int socket, slow_reader_policy policy)
      : socket_(socket),
        directory_(std::move(policy.spill_directory)),
        may_wait_(std::move(policy.may_wait)) {}
  ~spilling_writer();
  spilling_writer(const spilling_writer&) = delete;
  spilling_writer& operator=(const spilling_writer&) = delete;

  status write(std::string_view bytes);
  /// Waits until the reader has taken everything.
  status finish();

private:
  /// Sends what the socket accepts within `timeout`, and removes it from `bytes`.
  status send_some(std::string_view& bytes, std::chrono::milliseconds timeout) const;
  status send_spilled(bool waits);
  bool spill(std::string_view bytes);
  void free_loaded_part();

  const int socket_;
  const std::string directory_;
  std::function<status()> may_wait_;
  std::chrono::nanoseconds wait_budget_ = std::chrono::seconds(5);
  std::optional<storage::descriptor> file_;
  std::uint64_t spilled_bytes_ = 0;
  std::uint64_t loaded_bytes_ = 0;  ///< of the spilled bytes
  std::uint64_t freed_bytes_ = 0;   ///< of the loaded bytes
  std::string loaded_;
  std::string_view unsent_;  ///< the end of `loaded_`
};

}  // namespace muster::http
