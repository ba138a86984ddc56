#include "actors/workflows/context.hpp"

#include "actors/instances/lost/record_files.hpp"
#include "actors/instances/trees/shown_names.hpp"
#include "actors/node/secrets.hpp"
#include "actors/state/commands/lifecycle.hpp"
#include "actors/workflows/migration/connections.hpp"
#include "actors/workflows/replicas/replica_tracker.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/projects.hpp"

#include <caf/send.hpp>

namespace muster::workflows {

context::context(services with)
    : with_(std::move(with)),
      received_([this] { return with_.server.online(); }),
      pending_connections_(std::make_unique<pending_connections_map>()),
      replicas_(std::make_unique<replica_tracker>()) {}

context::~context() = default;

/// The deadline of the write is measured from this call, because an operation may write long after
/// its request arrived.
result<outcome> context::submit(const caller& by, command_body body) const {
  return server().write(std::move(body), by.who, by.trace, by.deadline_for(limits::write_deadline));
}

status context::order(const caller& by, const row_key& of, instances::orders::any what) const {
  auto o =
      std::make_shared<instances::order>(instances::order{of, std::move(what), by.who, by.trace});
  auto answer = o->answer.get_future();
  caf::anon_send(with_.instances, instances::begin_order{o});
  if (answer.wait_until(by.deadline_for(limits::order_time_max)) != std::future_status::ready)
    return fail(errc::unknown_outcome,
                "Timed out waiting for the operation on the instance, which is still running: "
                "check the instance's state later");
  return answer.get();
}

node::operation context::new_operation(std::string description, std::string project) const {
  node::operation o;
  o.uuid = node::make_uuid(server().self());
  o.description = std::move(description);
  o.project = std::move(project);
  o.location = server().is_clustered() ? server().name() : "none";
  return o;
}

void context::update_name_links(const std::string& project, const std::string& url) const {
  constexpr std::string_view before = "/1.0/instances/";
  if (!url.starts_with(before)) return;
  const auto name =
      url.substr(before.size(), url.find_first_of("/?", before.size()) - before.size());
  instances::show_name([&] { return server().acting(); }, server().data_dir(), project, name);
  const auto me = server().acting();
  const auto in = me ? me->view->by_name<muster::project>({}, project) : std::nullopt;
  if (const auto row = in ? me->view->by_name<instance>({in->head.id.value}, name) : std::nullopt)
    instances::write_record_of(*me, *row, server().data_dir());
}

result<node::operation> context::begin(node::operation what,
                                       std::function<status(node::operations::handle&)> work,
                                       std::function<void()> on_cancel) const {
  if (!what.is_exec)
    work = [this, about = what.resources, in = what.project,
            work = std::move(work)](node::operations::handle& h) {
      auto done = work(h);
      for (const auto& [kind, urls] : about)
        for (const auto& url : urls) update_name_links(in, url);
      return done;
    };
  return server().ops().start(std::move(what), std::move(work), std::move(on_cancel));
}

node::operation instance_operation(const context& ctx, const state_view& s, const instance& i,
                                   const char* description, const char* kind, std::string url) {
  auto o = ctx.new_operation(description, project_name(s, i.head.project));
  o.resources["instances"] = {state::path_of(s, i)};
  if (!url.empty()) o.resources[kind] = {std::move(url)};
  return o;
}

}  // namespace muster::workflows
