#pragma once
#include "actors/networks/health/backend_checks.hpp"
#include "storage/threads/channel.hpp"
#include "storage/threads/published.hpp"
#include "storage/threads/tasks.hpp"

#include <atomic>
#include <functional>
#include <map>
#include <set>
#include <string>

namespace muster::networks {

/// Health-checks load balancer backends from the routers of their networks. Runs a thread while
/// there are backends to check.
class health_watch {
public:
  /// Creates a watch without checks.
  /// @param file stores the results for display: see `read_health_results`
  /// @param on_news called on the checking thread when a result changes; must not block
  health_watch(std::string file, std::function<void()> on_news)
      : file_(std::move(file)), on_news_(std::move(on_news)) {}
  health_watch(const health_watch&) = delete;
  health_watch& operator=(const health_watch&) = delete;
  ~health_watch();

  /// Replaces the set of checks. Only one thread may call this function.
  /// @param all the checks, keyed by the namespace file of their router
  void watch(const std::map<std::string, std::vector<backend_check>>& all);
  /// Returns the backends behind this router that must not get traffic, each as the `text_of` its
  /// check.
  [[nodiscard]] std::set<std::string> offline_backends(
      const std::string& router, const std::vector<backend_check>& among) const;

private:
  struct watched {
    backend_check how;
    backend_streak streak{};
    std::chrono::steady_clock::time_point due{};
    int socket = -1;  ///< open while a probe is in flight
  };
  /// Identifies a check: the path of the router's namespace file, and the check formatted by
  /// `text_of`.
  using key = std::pair<std::string, std::string>;

  using checks_by_router = std::map<std::string, std::vector<backend_check>>;
  void run();
  void replace_checks(const checks_by_router& all);
  void start_due_checks();
  void poll_results();
  void conclude(watched& w, bool is_good);
  void publish_results();

  const std::string file_;
  const std::function<void()> on_news_;
  storage::channel<checks_by_router> new_checks_;
  storage::published<const std::map<key, backend_health>> results_{
      std::make_shared<std::map<key, backend_health>>()};
  // Only the checking thread uses `all_` and `has_news_`.
  std::map<key, watched> all_;
  bool has_news_ = false;
  storage::task<> checker_;
};

/// Reads the stored results: "online", "offline" or "unknown", keyed by router and `text_of`.
std::map<std::pair<std::string, std::string>, std::string> read_health_results(
    const std::string& file);
/// Returns the path of the file with the health check results.
std::string health_file(const std::string& data_dir);

}  // namespace muster::networks
