#pragma once
#include "tests/unit/state_world.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/atom.hpp>
#include <caf/scheduler/test_coordinator.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>

#include <chrono>

/// Runs actors on this thread, one message at a time, with a clock that the test advances.
namespace muster {

class stepped {
public:
  stepped() : system_(config_) {}

  template <class F, class... Arguments>
  auto spawn(F actor, Arguments&&... arguments) {
    return system_.spawn(actor, std::forward<Arguments>(arguments)...);
  }
  template <class Handle, class Message>
  void tell(const Handle& to, Message m) {
    caf::anon_send(to, std::move(m));
    run();
  }
  /// Sends a request, and returns the reply that the actor gives without any passage of time.
  template <class Reply, class Handle, class Message>
  Reply ask(const Handle& to, Message m) {
    const caf::scoped_actor self(system_);
    auto pending = self->request(to, caf::infinite, std::move(m));
    run();
    BOOST_REQUIRE(self->has_next_message());
    Reply reply;
    pending.receive([&](Reply& received) { reply = std::move(received); }, [](const caf::error&) { BOOST_FAIL("the request failed"); });
    return reply;
  }
  /// Runs until no actor has a message left.
  void run() {
    while (steps().try_run_once()) continue;
  }
  /// Advances the time in steps small enough that no actor misses a timer.
  void pass(std::chrono::milliseconds time) {
    constexpr std::chrono::milliseconds step{50};
    for (run(); time.count() > 0; time -= step) {
      now_ += step;
      steps().advance_time(step);
      run();
    }
  }
  [[nodiscard]] std::chrono::steady_clock::time_point now() const { return now_; }
  /// Kills an actor, so that the actor system can shut down.
  template <class Handle>
  void end(const Handle& actor) {
    caf::anon_send_exit(actor, caf::exit_reason::kill);
    run();
  }

private:
  struct config : caf::actor_system_config {
    config() { set("scheduler.policy", caf::atom("testing")); }
  };
  caf::scheduler::test_coordinator& steps() {
    return dynamic_cast<caf::scheduler::test_coordinator&>(system_.scheduler());
  }

  config config_;
  caf::actor_system system_;
  std::chrono::steady_clock::time_point now_ = std::chrono::steady_clock::now();
};

/// Returns a cluster of the first member plus one member for each name in `others`.
inline world cluster_of(std::initializer_list<const char*> others) {
  auto w = cluster_of_one(levels::of_this_build);
  for (const std::string name : others) {
    BOOST_REQUIRE(w.apply(create_object{join_token_for(name, "hash-" + name)}).done);
    BOOST_REQUIRE(w.apply(join_member{"hash-" + name, named(name, "print-" + name)}).done);
  }
  return w;
}

}  // namespace muster
