#include "actors/instances/vms/lifecycle.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/vms/live_moves.hpp"
#include "actors/workflows/vms/vm_support.hpp"
#include "http/resources/internal/arrivals.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/units.hpp"

/// Internal routes about VMs, for other members.
namespace muster::http {

upgrade_answer api::open_machine(const request& r) {
  upgrade_answer answer;
  const object_id id{r.segments.size() == 3 ? units::number(r.segments[2]).value_or(0) : 0};
  const auto line = instances::vms::incoming_socket(
      instances::container_directory(node_.data_dir(), id), r.parameter("line") == "memory");
  if (!line) {
    answer.refusal = error(line.error());
    return answer;
  }
  answer.take_stream = [this, to = std::make_shared<tls::stream>(*line, nullptr),
                        of = r.peer.fingerprint](std::shared_ptr<tls::stream> here) {
    splices_.join(std::move(here), to, of);
  };
  return answer;
}

void add_machine_routes(router& routes, api& a) {
  routes.add("GET", "/internal/machines", [&a](const request&, const captures&) {
    response out;
    out.body = workflows::local_vm_support(a.work());
    return out;
  });
  routes.add("POST", "/internal/machines/{id}", [&a](const request& r, const captures&) {
    const auto i = arrival_in(a, r);
    if (!i) return error(i.error());
    if (!is_machine(*i)) return error(400, "The instance is not a virtual machine");
    const log_index expected{units::number(r.parameter("expected")).value_or(0)};
    return answer_of(
        workflows::receive_live_move(a.work(), a.for_whom(r), *i, r.parameter("step"), expected));
  });
}

}  // namespace muster::http
