#include "actors/workflows/context.hpp"

#include "actors/instances/recovery/record_files.hpp"
#include "actors/instances/snapshots/shown_names.hpp"
#include "actors/node/runtime.hpp"
#include "actors/node/secrets.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/workflows/failover/start_planner.hpp"
#include "actors/workflows/instances/log_handover.hpp"
#include "actors/workflows/migration/connections.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/projects.hpp"

namespace muster::workflows {

context::context(services with)
    : replicas::context(with.member),
      with_(std::move(with)),
      pending_connections_(std::make_unique<pending_connections_map>()),
      logs_in_transit_(std::make_unique<fetched_logs>()),
      failover_targets_(std::make_unique<failover::prepared_targets>()) {}

context::~context() = default;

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

bool is_leader_with_quorum(const context& ctx) {
  const auto running = ctx.server().now();
  return running && (*running)->board().raft.now == raft::role::leader && (*running)->has_leader();
}

}  // namespace muster::workflows
