#include "actors/workflows/instances/restart_watch.hpp"

#include "actors/node/node.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/replica_policy.hpp"

namespace muster::workflows {

restart_watch::restart_watch(const context& ctx, const instance& i)
    : ctx_(ctx), key_(key_of(i)), name_(i.name), was_running_(runs()) {}

bool restart_watch::runs() const { return ctx_.drivers().processes->pid_of(key_.id) != 0; }

/// Without `boot.autorestart`, applications and protected instances are restarted after a failure.
bool restart_watch::may_await_restart() const {
  if (!was_running_ || runs()) return false;
  const auto s = ctx_.server().local_view();
  const auto row = s->row<instance>(key_.project, key_.id);
  return row && row->wanted == power::running &&
         units::flag(value_in(expand(*s, *row).config, "boot.autorestart"))
             .value_or(is_application(row->config) || !replica_policy_of(*s, *row).healing.empty());
}

status restart_watch::check() {
  constexpr auto delay_max = std::chrono::seconds(10);
  const auto now = std::chrono::steady_clock::now();
  down_since_ = may_await_restart() ? std::optional(down_since_.value_or(now)) : std::nullopt;
  if (now - down_since_.value_or(now) < delay_max) return ok();
  return fail(errc::unavailable, "The transfer was aborted, because instance \"" + name_ +
                                     "\" has exited and the transfer delayed its restart by 10 "
                                     "seconds: repeat the transfer");
}

}  // namespace muster::workflows
