#include "actors/reconcile/workers.hpp"

#include <caf/actor_system.hpp>

namespace muster::reconcile {

namespace {

/// Work that keeps the actor system from shutting down, because it may send a message.
class counted_work {
public:
  counted_work(caf::actor_system& system, std::function<void()> work)
      : system_(system), work_(std::move(work)) {
    system_.inc_detached_threads();
  }
  counted_work(const counted_work&) = delete;
  counted_work& operator=(const counted_work&) = delete;
  ~counted_work() {
    work_ = nullptr;
    system_.dec_detached_threads();
  }

  void run() const { work_(); }

private:
  caf::actor_system& system_;
  std::function<void()> work_;
};

}  // namespace

void workers::submit(std::string name, std::function<void()> work) const {
  if (start_) return start_(std::move(work));
  group_->run(std::move(name), [counted = std::make_shared<counted_work>(
                                    *system_, std::move(work))] { counted->run(); });
}

}  // namespace muster::reconcile
