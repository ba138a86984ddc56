#include "actors/instances/order_log.hpp"

#include "schemas/basic/log_lines.hpp"
#include "schemas/projects.hpp"
#include "storage/data_layout.hpp"

namespace muster::instances {

namespace {

/// The name that the log uses for each type of operation, in the sequence of `orders::any`.
constexpr const char* order_words[]{"create",
                                    "start",
                                    "stop",
                                    "restart",
                                    "freeze",
                                    "unfreeze",
                                    "apply devices",
                                    "clean up",
                                    "publish",
                                    "snapshot",
                                    "restore",
                                    "back up",
                                    "delete files",
                                    "maintain",
                                    "freeze for a copy",
                                    "send",
                                    "discard old files",
                                    "replace",
                                    "remove"};
static_assert(std::size(order_words) == std::variant_size_v<orders::any>);

}  // namespace

std::string logged_name(const instances_settings& with, const order& what) {
  const auto me = with.acting();
  auto row = me ? me->view->row<instance>(what.key.project, what.key.id) : std::nullopt;
  if (const auto* removal = std::get_if<orders::remove>(&what.what)) row = removal->last;
  if (!row || row->name.empty()) return container_name(what.key.id);
  const auto in = me ? project_name(*me->view, row->head.project) : std::string{};
  return in.empty() || in == default_project ? row->name : in + "/" + row->name;
}

std::string task_name(const order& what) {
  return container_name(what.key.id) + ": " + order_words[what.what.index()];
}

void log_order(const instances_settings& with, const std::string& name, const order& what,
               const status& how) {
  with.log(name + ": " + order_words[what.what.index()] +
           (how ? " is done" : " failed: " + how.error().detail));
}

void log_own_failure(instances_state& state, const order& what, const failure& why) {
  if (std::exchange(state.logged_failures[what.key.id], why.detail) == why.detail) return;
  log_line(log_part::instances, log_level::warning,
           logged_name(*state.with, what) + ": " + order_words[what.what.index()] +
               " failed and will be retried: " + why.detail);
}

}  // namespace muster::instances
