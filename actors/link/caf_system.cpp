#include "actors/link/caf_system.hpp"

#include "actors/link/flat.hpp"
#include "actors/link/message_clock.hpp"
#include "storage/threads/activity.hpp"

#include <caf/init_global_meta_objects.hpp>
#include <caf/io/middleman.hpp>
#include <caf/node_id.hpp>
#include <caf/thread_hook.hpp>

#include <random>

/// Takes the place of CAF's own, which gives two processes of different PID namespaces the same id.
caf::node_id caf::node_id::default_data::local(const caf::actor_system_config&) {
  std::random_device chance;
  host_id_type host;
  for (auto& byte : host) byte = static_cast<std::uint8_t>(chance());
  return make_node_id(static_cast<std::uint32_t>(chance() | 1), host);
}

namespace muster::link {

namespace {

/// Marks CAF's threads, so that a handler that waits is reported.
struct mailbox_thread_marker final : caf::thread_hook {
  void init(caf::actor_system&) override {}
  void thread_started() override { storage::set_serves_mailbox(true); }
  void thread_terminates() override {}
};

}  // namespace

caf_config::caf_config(std::size_t threads) {
  add_thread_hook<mailbox_thread_marker>();
  add_message_types<caf::id_block::muster>();
  load<caf::io::middleman>();
  set("scheduler.policy", caf::atom("sharing"));
  set("scheduler.max-threads", threads);
  set("middleman.workers", std::size_t{0});  // messages are decoded where they are read
  set("middleman.enable-automatic-connections", false);
  // The next one would find the socket empty: `has_pending` tells of what is left.
  set("middleman.max-consecutive-reads", std::size_t{1});
  set("logger.verbosity", caf::atom("quiet"));
}

daemon_caf_config::daemon_caf_config(std::size_t threads) : caf_config(threads) {
  load_scheduler_with_message_clock(*this);
}

}  // namespace muster::link
