#pragma once
#include "actors/networks/health/backend_checks.hpp"

#include <atomic>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <thread>

namespace muster::networks {

/// Asks backends of load balancers whether they answer, from the routers of their networks. It has
/// a thread of its own while there are any.
class health_watch {
public:
  /// @param file what was found, for whoever shows it: see `health_in`
  /// @param on_news called on its thread; must not block
  health_watch(std::string file, std::function<void()> on_news)
      : file_(std::move(file)), on_news_(std::move(on_news)) {}
  health_watch(const health_watch&) = delete;
  health_watch& operator=(const health_watch&) = delete;
  ~health_watch();

  /// What is looked at from now on. @param all by the files by which routers are entered
  void watch(const std::map<std::string, std::vector<backend_check>>& all);
  /// Those behind a router that are to be left out, as `text_of` has them.
  [[nodiscard]] std::set<std::string> left_out(const std::string& router,
                                               const std::vector<backend_check>& among) const;

private:
  struct watched {
    backend_check how;
    backend_streak streak{};
    std::chrono::steady_clock::time_point due{};
    int socket = -1;  ///< a question is on its way
  };
  using key = std::pair<std::string, std::string>;  ///< router, text

  void run();
  void ask_due();
  void hear();
  void conclude(watched& w, bool is_good);
  void write_found() const;

  const std::string file_;
  const std::function<void()> on_news_;
  mutable std::mutex lock_;
  std::condition_variable changed_;
  std::map<key, watched> all_;
  bool ends_ = false;
  bool has_news_ = false;
  std::thread thread_;
};

/// What a server has found out about backends: by router and text, "online", "offline" or
/// "unknown".
std::map<std::pair<std::string, std::string>, std::string> health_in(const std::string& file);
/// Where that is written.
std::string health_file(const std::string& data_dir);

}  // namespace muster::networks
