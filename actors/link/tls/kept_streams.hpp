#pragma once
#include "actors/link/tls/https_client.hpp"
#include "storage/threads/idle_pool.hpp"

namespace muster::tls {

/// Connections to other members between two requests: a handshake takes longer than most answers.
/// Thread-safe.
class kept_streams {
public:
  kept_streams();
  /// One that is still connected; null: none.
  std::shared_ptr<stream> take(const std::string& to);
  void keep(const std::string& to, std::shared_ptr<stream> one) { idle_.keep(to, std::move(one)); }

private:
  storage::idle_pool<std::shared_ptr<stream>> idle_;
};

/// A connection for one request, which is kept for the next one if the answer allows it.
class way {
public:
  way(std::shared_ptr<stream> on, kept_streams& kept, std::string to)
      : on_(std::move(on)), kept_(&kept), to_(std::move(to)) {}
  /// As `tls::ask`. Once.
  result<http_response> ask(const http_request& request, const http_options& with);
  /// Who waits in `ask` waits no more. By another thread.
  void give_up() const;

private:
  std::shared_ptr<stream> on_;
  kept_streams* kept_;
  std::string to_;
};

}  // namespace muster::tls
