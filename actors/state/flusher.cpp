#include "actors/state/flusher.hpp"

#include "storage/disk/disk_room.hpp"

#include <caf/send.hpp>

#include <pthread.h>
#include <utility>

namespace muster::state {

namespace {

constexpr auto calm_time = std::chrono::seconds(5);
constexpr std::uint64_t calm_entries_max = 100;
constexpr std::uint64_t entries_worth_a_flush = 500;

}  // namespace

caf::behavior flusher(caf::event_based_actor* self, const std::shared_ptr<state_holder>& state,
                      const std::string& data_dir, const raft::stop_member& stop) {
  ::pthread_setname_np(::pthread_self(), "flusher");
  raft::stop_on_exception(self, "flusher", stop);
  struct places {
    log_index seen;
    log_index flushed;
  };
  const auto begun = state->get()->meta().index;
  const auto last = std::make_shared<places>(places{begun, begun});
  self->delayed_send(self, calm_time, flush_if_idle{});
  return {[=](const flush_for& m) {
            auto flushed = state->get()->flush();
            if (!flushed) return stop(flushed.error());
            last->flushed = flushed->index;
            caf::anon_send(m.whom, raft::state_flushed{*std::move(flushed)});
          },
          // An idle flush does not notify Raft, so Raft does not shorten the log that offline
          // members may need.
          [=](flush_if_idle) {
            self->delayed_send(self, calm_time, flush_if_idle{});
            const auto now = state->get()->meta().index;
            if (now > std::exchange(last->seen, now) + calm_entries_max ||
                now < last->flushed + entries_worth_a_flush || !storage::check_room(data_dir, 0))
              return;
            if (auto flushed = state->get()->flush(); !flushed) return stop(flushed.error());
            last->flushed = now;
          }};
}

}  // namespace muster::state
