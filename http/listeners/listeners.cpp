#include "http/listeners/listeners.hpp"

#include "actors/raft/guarded.hpp"
#include "actors/reconcile/workers.hpp"
#include "http/listeners/protocol.hpp"
#include "storage/threads/published.hpp"

#include <caf/actor_system.hpp>
#include <caf/function_view.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <algorithm>
#include <deque>
#include <set>

namespace muster::http {

namespace {

/// The open listeners. Only the actor's worker uses this object.
struct listeners_state {
  listeners_settings with;
  std::function<void(const addresses&)> publish;
  addresses now;
  std::set<std::string> open;
  std::string metrics;
  std::string transfers;

  /// Opens and closes listeners to match, and then calls `commit`. Undoes all if a step fails.
  status change(const addresses& wanted, const std::string& transfer_address,
                const std::function<status()>& commit) {
    const auto list = listeners_of(wanted);
    std::set<std::string> next(list.begin(), list.end());
    const auto covers_transfers = [&](const std::string& one) {
      return covers(one, transfer_address);
    };
    if (!transfer_address.empty() && std::ranges::none_of(list, covers_transfers))
      next.insert(transfer_address);
    // Close first: a wildcard cannot be opened beside an address that it covers.
    std::vector<std::string> closed;
    std::ranges::set_difference(open, next, std::back_inserter(closed));
    for (const auto& address : closed) with.close(address);
    std::vector<std::string> opened;
    status done = ok();
    for (const auto& address : next) {
      if (!done || open.contains(address)) continue;
      done = with.open(address, false);
      if (done) opened.push_back(address);
    }
    if (done) done = commit();
    if (!done) {
      for (const auto& address : opened) with.close(address);
      for (const auto& address : closed)
        warn_on_error(with.open(address, false), "Failed to listen on " + address +
                                                     " again after a failed change of addresses");
      return done;
    }
    open = next;
    now = wanted;
    transfers = transfer_address;
    return ok();
  }

  status apply(const set_addresses& m) {
    if (m.wanted == now) return ok();
    if (m.is_start) publish(m.wanted);
    const auto store = [&] { return m.is_start ? ok() : store_addresses(with.file, m.wanted); };
    if (auto done = change(m.wanted, transfers, store); !done || m.is_start) return done;
    publish(m.wanted);
    with.on_moved(dialled(m.wanted));
    return ok();
  }
  [[nodiscard]] status apply(const reopen_listener& m) const {
    if (std::ranges::count(listeners_of(now), m.address) == 0) return ok();
    with.close(m.address);
    return with.open(m.address, false);
  }
  status apply(const set_metrics_address& m) {
    if (m.address == metrics) return ok();
    if (!m.address.empty()) MUSTER_TRY(with.open(m.address, true));
    if (!metrics.empty()) with.close(metrics);
    metrics = m.address;
    return ok();
  }
  status apply(const set_transfer_address& m) {
    return change(now, m.address, [] { return ok(); });
  }
};

/// Gives the changes to one worker, because each change waits for the HTTP front and for the disk.
listeners_handle::behavior_type listeners_actor(
    listeners_handle::pointer self, const listeners_settings& with,
    const std::function<void(const addresses&)>& publish) {
  using reply = caf::typed_response_promise<listeners_changed>;
  raft::stop_on_exception(self, "listeners", with.stop);
  const auto state = std::make_shared<listeners_state>();
  state->with = with;
  state->publish = publish;
  const reconcile::workers worker(self, "listeners", reconcile::workers::in_sequence);
  const auto waiting = std::make_shared<std::deque<reply>>();
  const auto begin = [=](const auto& m) {
    waiting->push_back(self->make_response_promise<listeners_changed>());
    worker.request(
        "change of the listeners",
        listeners_changed{fail(errc::refused, "Failed to change the listeners: see the log")},
        [state, m] { return listeners_changed{state->apply(m)}; });
    return waiting->back();
  };
  return {[=](const set_addresses& m) -> reply { return begin(m); },
          [=](const reopen_listener& m) -> reply { return begin(m); },
          [=](const set_metrics_address& m) -> reply { return begin(m); },
          [=](const set_transfer_address& m) -> reply { return begin(m); },
          [=](const listeners_changed& m) {
            waiting->front().deliver(m);
            waiting->pop_front();
          }};
}

result<std::string> checked_or_empty(const std::string& address) {
  return address.empty() ? result<std::string>(address) : checked_address(address);
}

}  // namespace

struct listeners::shared {
  listeners_handle actor;
  storage::published<const addresses> now{std::make_shared<addresses>()};

  status request(const auto& message) const {
    auto reply = caf::make_function_view(actor, caf::duration(std::chrono::minutes(2)))(message);
    if (reply) return reply->done;
    return fail(errc::unknown_outcome,
                "Timed out changing this server's listeners: check which addresses it serves");
  }
};

listeners::listeners(caf::actor_system& system, listeners_settings with)
    : file_(with.file), shared_(std::make_shared<shared>()) {
  const std::function publish = [to = std::weak_ptr(shared_)](const addresses& now) {
    if (const auto alive = to.lock()) alive->now.publish(now);
  };
  shared_->actor = system.spawn<caf::detached>(listeners_actor, std::move(with), publish);
}

status listeners::start(const std::string& given, const std::string& recorded) {
  is_fixed_ = !given.empty();
  auto wanted = is_fixed_ ? addresses{given, given} : load_addresses(file_);
  if (listeners_of(wanted).empty() && !recorded.empty()) wanted = {recorded, recorded};
  return shared_->request(set_addresses{wanted, true});
}

addresses listeners::now() const { return *shared_->now.load(); }

status listeners::set(const addresses& wanted) { return shared_->request(set_addresses{wanted}); }

status listeners::reopen(const std::string& address) {
  return shared_->request(reopen_listener{address});
}

status listeners::serve_metrics(const std::string& address) {
  const auto checked = checked_or_empty(address);
  return checked ? shared_->request(set_metrics_address{*checked}) : checked.error();
}

status listeners::serve_transfers(const std::string& address) {
  const auto checked = checked_or_empty(address);
  MUSTER_TRY(checked);
  if (address.empty() || !is_wildcard(*checked))
    return shared_->request(set_transfer_address{*checked});
  return fail(errc::bad_request, "Cannot use the wildcard \"" + address +
                                     "\" for cluster.transfer_address: name an address that "
                                     "the other members can connect to");
}

}  // namespace muster::http
