#include "actors/pools/pool_check.hpp"

namespace muster::keeper {

using namespace std::chrono_literals;

namespace {

/// The thread is never joined, because it may be stuck in the kernel.
template <class Work>
auto run_detached(std::string name, Work work) {
  auto started = storage::start_task(std::move(name), std::move(work));
  started.detach();
  return started;
}

bool has_ended(const auto& work, pool_check::clock::time_point deadline) {
  return !work.valid() || work.wait_until(deadline);
}

}  // namespace

void pool_check::start_if_due(const pool_driver& of, const pool_request& request) {
  if (check_.valid() || clock::now() < next_check_) return;
  // The first check comes first, because it may mount the storage.
  const bool was_checked = std::exchange(began_, clock::now()) != clock::time_point{};
  check_ = run_detached("check of pool " + request.name, [of, request, began = began_] {
    const auto damage = of.find_damage(request);
    return std::pair(damage ? *damage : "its disks cannot be checked: " + damage.error().detail,
                     clock::now() - began);
  });
  if (!was_checked || !of.maintain || maintenance_.valid() || began_ < next_maintenance_) return;
  maintenance_ = run_detached("maintenance of pool " + request.name, [of, request, began = began_] {
    auto done = of.maintain(request);
    return std::pair(std::move(done), clock::now() - began);
  });
}

std::optional<std::string> pool_check::take_damage() {
  if (!check_.valid()) return std::nullopt;
  if (!has_ended(check_, began_ + 100ms)) {
    if (clock::now() < began_ + 3min) return std::nullopt;
    return "a check of its storage has not ended for 3 minutes: see the kernel log";
  }
  const auto [damage, took] = check_.get();
  next_check_ = began_ + std::min<clock::duration>(20 * took, 30s);  // slow checks run less often
  return damage;
}

std::optional<status> pool_check::take_maintenance() {
  if (!maintenance_.valid() || !has_ended(maintenance_, began_)) return std::nullopt;
  const auto [done, took] = maintenance_.get();
  next_maintenance_ = clock::now() + std::clamp<clock::duration>(20 * took, 1min, 5min);
  return done;
}

bool pool_check::await_idle() const {
  return has_ended(check_, began_ + 2s) && has_ended(maintenance_, began_ + 2s);
}

}  // namespace muster::keeper
