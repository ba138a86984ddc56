#include "actors/raft/guarded.hpp"
#include "actors/reconcile/request.hpp"
#include "http/server/front.hpp"
#include "http/server/protocol.hpp"
#include "schemas/basic/log_lines.hpp"

#include <caf/actor_system.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <pthread.h>

namespace muster::http {

namespace {

constexpr std::chrono::seconds close_listener_timeout{30};

/// Owns the listeners and the connections, admits clients within the limits, answers quick requests
/// and hands the others to workers.
///
/// The actor's own thread waits for the sockets and for the mailbox at once: a message ends the
/// wait in `epoll_wait`. A separate thread for the sockets would add a wake-up to every request.
class front_actor final : public front_handle::base {
public:
  front_actor(caf::actor_config& config, std::shared_ptr<front_state> state, raft::stop_member stop)
      : front_handle::base(config), state_(std::move(state)), waker_(state_->waker()) {
    raft::stop_on_exception(this, "HTTP front", std::move(stop));
  }

  [[nodiscard]] const char* name() const override { return "HTTP front"; }

  /// Runs in the sender's thread.
  void enqueue(caf::mailbox_element_ptr message, caf::execution_unit* sender_unit) override {
    const bool is_own = message->sender.get() == ctrl();
    front_handle::base::enqueue(std::move(message), sender_unit);
    if (is_own) return;
    has_mail_ = true;
    wake(*waker_);
  }

  void on_exit() override { state_.reset(); }

protected:
  behavior_type make_behavior() override {
    ::pthread_setname_np(::pthread_self(), "http");
    send(this, serve_sockets{});
    return {
        [this](const add_listener& m) { state_->add(m.added); },
        [this](const close_listener& m) {
          state_->stop_listening(m.address);
          return listener_closed{};
        },
        [this](const cut_off_client& m) { state_->close_connections_of(m.name, m.when); },
        [this](stop_front) { state_->begin_stop(); },
        [this](serve_sockets) { serve(); },
        [this](const link::inspect& m) { m.answer(state_->facts()); },
    };
  }

private:
  void serve() {
    // Each round serves the sockets once, so that a flood of messages cannot starve the clients.
    do {
      if (!state_->is_drained())
        state_->turn();
      else if (!state_->continue_stop())
        return quit();
    } while (!has_mail_.exchange(false));
    send(this, serve_sockets{});
  }

  std::shared_ptr<front_state> state_;
  const std::shared_ptr<const storage::descriptor> waker_;
  std::atomic<bool> has_mail_{false};
};

}  // namespace

struct front::parts {
  /// Only keeps the state alive: workers and late answers refer to it after the actor has ended.
  std::shared_ptr<front_state> state;
  front_handle actor;

  void hand_over(int fd, listener added) const {
    added.fd = fd;
    added.held = std::make_shared<const storage::descriptor>(fd);
    caf::anon_send(actor, add_listener{std::move(added)});
  }
};

front::front(caf::actor_system& system, front_settings with) : parts_(std::make_unique<parts>()) {
  auto stop = with.stop;
  parts_->state = std::make_shared<front_state>(std::move(with));
  parts_->actor = system.spawn<front_actor, caf::detached>(parts_->state, std::move(stop));
}

front::~front() { stop(); }

/// The calling thread opens the socket, because resolving a host name may block.
result<int> front::listen_tls(const std::string& host_port,
                              std::shared_ptr<tls::server_contexts> shown, listen_options with) {
  const auto opened = open_tcp(host_port, with.may_come);
  MUSTER_TRY(opened);
  parts_->hand_over(
      opened->fd,
      {.shown = std::move(shown), .address = host_port, .only_metrics = with.only_metrics});
  return opened->port;
}

status front::listen_unix(const std::string& path) {
  const auto opened = open_unix(path);
  MUSTER_TRY(opened);
  parts_->hand_over(opened->fd, {.address = path});
  return ok();
}

void front::stop_listening(const std::string& host_port) {
  if (!reconcile::request<listener_closed>(parts_->actor, close_listener{host_port},
                                           close_listener_timeout))
    log_line(log_part::server, log_level::warning,
             "Failed to close the listener at " + host_port +
                 ": the HTTP front did not answer, because it is stuck or has stopped");
}

void front::close_connections_of(const std::string& fingerprint, link::cutoff when) {
  caf::anon_send(parts_->actor, cut_off_client{fingerprint, when});
}

void front::inspect(link::inspect question) const {
  caf::anon_send(parts_->actor, std::move(question));
}

void front::stop() {
  caf::anon_send(parts_->actor, stop_front{});
  caf::scoped_actor { parts_->actor.home_system(), true } -> wait_for(parts_->actor);
}

}  // namespace muster::http
