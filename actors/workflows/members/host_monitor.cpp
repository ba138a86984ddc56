#include "actors/workflows/members/host_monitor.hpp"

#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/failover/host_checks.hpp"
#include "schemas/problems/warning_types.hpp"

namespace muster::workflows {

namespace {

class host_monitor {
public:
  explicit host_monitor(const context& ctx) : ctx_(ctx) {}

  /// Returns the time until the next check.
  std::chrono::milliseconds reconcile() {
    using namespace std::chrono_literals;
    const auto me = ctx_.server().acting();
    const auto own = me ? me->view->row<member>({}, {me->self.value}) : std::nullopt;
    if (!own) return 1s;
    if (own->is_witness || !me->view->only<cluster>().value_or(cluster{}).enabled) return 30s;
    const auto defect = failover::find_host_defect();
    const auto text = defect ? defect->text : "";
    // A single failure may come from a package manager that is replacing a file.
    if (std::exchange(last_text_, text) != text && defect) return 2s;
    const bool is_raised =
        state::is_raised(*me->view, warning_type::host_defective, me->self, key_of(*own));
    if (is_raised == defect.has_value() && (!defect || reported_text_ == text))
      return defect ? 5s : 30s;
    const auto weight = defect && defect->affects_vms ? severity::high : severity::moderate;
    const auto change = defect
                            ? command_body(raise_warning{warning_type::host_defective, me->self,
                                                         key_of(*own), text, weight})
                            : settle_warning{warning_type::host_defective, me->self, key_of(*own)};
    if (ctx_.submit(internal_caller("host checks"), change)) reported_text_ = text;
    return 2s;
  }

private:
  const context& ctx_;
  std::string last_text_;
  std::string reported_text_;
};

}  // namespace

periodic_settings make_host_monitor(const context& ctx, raft::stop_member stop) {
  return {"host checks",
          [monitor = std::make_shared<host_monitor>(ctx)] { return monitor->reconcile(); },
          std::move(stop)};
}

}  // namespace muster::workflows
