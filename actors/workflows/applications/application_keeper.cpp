#include "actors/workflows/applications/application_keeper.hpp"

#include "actors/node/secrets.hpp"
#include "actors/state/rules/rules.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/applications/renewal_core.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "actors/workflows/projects/emptying.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <future>
#include <thread>

namespace muster::workflows {

namespace {

using namespace std::chrono_literals;
constexpr auto for_requests_under_way = 2s;
constexpr auto after_a_failed_step = 10s;
constexpr auto time_to_serve = 2min;

result<image> image_of_application(const state_view& s, const profile& p) {
  const auto where = home_of(s, p.head.project, "images");
  const auto name = value_in(p.config, "application.image");
  const auto alias = s.by_name<image_alias>(where, name);
  auto found = alias ? s.row<image>(where, alias->target) : s.by_name<image>(where, name);
  if (found) return *std::move(found);
  return fail(errc::not_found, "application.image: there is no image " + in_quotes(name) +
                                   ": incus image copy REMOTE:NAME local: --alias ALIAS");
}

/// Its version is its image, and what a running one would get only at its next start.
instance replica_for(const state_view& s, const profile& p, const image& of) {
  instance i;
  i.head.project = p.head.project;
  i.type = of.type;
  i.architecture = of.architecture;
  i.image_fingerprint = of.fingerprint;
  i.profiles.emplace_back(default_project);
  if (p.name != default_project) i.profiles.push_back(p.name);
  auto version = of.fingerprint;
  const auto config = expand(s, i).config;
  for (const auto& [key, value] : config)
    for (const char* start :
         {"environment.", "oci.", "linux.", "raw.", "limits.kernel.", "cloud-init.",
          "security.nesting", "security.privileged", "security.idmap."})
      if (key.starts_with(start)) version.append("\n").append(key).append("=").append(value);
  for (const auto& [key, value] : of.properties) i.config["image." + key] = value;
  take_from_image(s, i);
  note_due_templates(s, i, "create");
  // It keeps those of its version when the profile gets others.
  for (const auto& [key, value] : config)
    if (key.starts_with("environment.") || key.starts_with("oci.")) i.config[key] = value;
  if (is_application(i.config)) i.config.try_emplace("oci.healthcheck", "none");
  i.config[health_key] = "new";  // until it has run
  i.config[replica_of_key] = std::to_string(p.head.id.value);
  i.config[replica_version_key] = sha256_hex(version).substr(0, 12);
  if (!config.contains("user.placement.group"))
    i.config["user.placement.group"] = p.name + "-" + i.config[replica_version_key];
  return i;
}

status add_replica(const context& ctx, const caller& by, const profile& p, instance i) {
  constexpr std::size_t stem_max = 50;
  const auto stem = p.name.substr(0, stem_max) + "-";
  i.name = (state::is_valid_instance_name(stem + "0") ? stem : "replica-") + node::random_hex(3);
  i.uuid = node::make_uuid({0});
  const auto to = choose_member(ctx, by, *ctx.server().local_view(), i, {});
  return to ? create_on(ctx, by, std::move(i), *to, true) : to.error();
}

/// Its first start has failed.
bool has_never_run(const instance& i) {
  return i.status == instance_status::stopped && value_in(i.config, health_key) == "new";
}

status have_settled(const context& ctx, const caller& by, const instance& i) {
  if (i.owner == ctx.server().self()) return settle_replica(ctx, by, key_of(i));
  const auto owner = ctx.server().local_view()->row<member>({}, {i.owner.value});
  return ask_member(ctx, by, owner.value_or(member{}), "POST",
                    "/internal/applications/" + std::to_string(i.head.id.value) +
                        "?home=" + std::to_string(i.head.project.value));
}

/// No load balancer names it any more when it is told to end.
status retire_replica(const context& ctx, const caller& by, const instance& i) {
  const auto s = ctx.server().local_view();
  if (auto may = check_protection(*s, i); !may) return may;
  if (auto noted = edit_config(ctx, by, key_of(i), {{replica_leaves_key, "true"}}); !noted)
    return noted;
  (void)ctx.networks_follow(networks::follow_scope::of(i.head.project, false));
  if (i.status == instance_status::running) std::this_thread::sleep_for(for_requests_under_way);
  return have_settled(ctx, by, i);
}

/// One application: a step at a time, on a thread of its own.
class kept_application {
public:
  void look(const context& ctx, const profile& p, std::size_t wanted) {
    if (step_.valid() && step_.wait_for(0s) != std::future_status::ready) return;
    if (step_.valid()) {
      const auto done = step_.get();
      failure_ = done ? "" : done.error().detail;
      if (!done) not_before_ = clock::now() + after_a_failed_step;
    }
    const auto s = ctx.server().local_view();
    const auto of = image_of_application(*s, p);
    lacks_image_ = false;
    if (!of && wanted != 0) {
      tell(ctx, p, of.error().detail);
      lacks_image_ = state::is_raised(*s, application_lacks, {}, key_of(p));
      return;
    }
    const auto next = replica_for(*s, p, of ? *of : image{});
    const auto rows = replicas_of(*s, p);
    const auto all = standings(*s, rows, next);
    const auto step = next_renewal_step(wanted, all);
    std::function<status(const caller&)> work;
    for (std::size_t n = 0; n < rows.size(); ++n)
      if (const auto& i = rows[n]; step.retires == i.head.id)
        work = [&ctx, i](const caller& by) { return retire_replica(ctx, by, i); };
      else if (!step.retires && all[n].is_current && !all[n].is_away && has_never_run(i))
        work = [&ctx, i](const caller& by) { return have_settled(ctx, by, i); };
    if (step.adds)
      work = [&ctx, p, next](const caller& by) { return add_replica(ctx, by, p, next); };
    if (!work) failure_.clear();
    tell(ctx, p, failure_.empty() ? what_lacks(rows, all, wanted) : failure_);
    if (!work || clock::now() < not_before_) return;
    std::packaged_task<status()> task([work] { return work(the_cluster("application")); });
    step_ = task.get_future();
    std::thread(std::move(task)).detach();
  }

  /// Returns whether nothing but a change of the records can give it work.
  [[nodiscard]] bool waits_for_change() const { return lacks_image_; }

  void tell(const context& ctx, const profile& p, const std::string& text) {
    const bool is_raised =
        state::is_raised(*ctx.server().local_view(), application_lacks, {}, key_of(p));
    if (std::exchange(told_, text) == text && is_raised == !text.empty()) return;
    const auto by = the_cluster("application");
    if (!text.empty())
      (void)ctx.submit(by, raise_warning{application_lacks, {}, key_of(p), text, severity::high})
          .ok();
    else if (is_raised)
      (void)ctx.submit(by, settle_warning{application_lacks, {}, key_of(p)}).ok();
  }

private:
  /// A new one counts when it has served for a while: without a check, it may be about to end.
  std::vector<application_replica> standings(const state_view& s, const std::vector<instance>& rows,
                                             const instance& next) {
    std::vector<application_replica> all;
    decltype(serving_since_) still;
    decltype(awaited_since_) awaited;
    for (const auto& i : rows) {
      auto& r = all.emplace_back(application_replica{i.head.id, i.owner});
      r.is_current = value_in(i.config, replica_version_key) == next.config.at(replica_version_key);
      r.is_away =
          s.row<member_standing>({}, {i.owner.value}).value_or(member_standing{}).is_offline;
      r.is_broken = i.status == instance_status::error;
      r.leaves = i.config.contains(replica_leaves_key);
      if (is_serving(s, i)) {
        const std::pair run{i.head.id, i.last_used_ms};
        const auto since = still[run] = serving_since_.try_emplace(run, clock::now()).first->second;
        r.serves =
            !r.is_current || clock::now() - since > (i.config.contains(health_key) ? 1s : 5s);
      }
      if (r.serves || r.is_away) continue;
      awaited[r.id] = awaited_since_.try_emplace(r.id, clock::now()).first->second;
      r.is_overdue = clock::now() - awaited[r.id] > time_to_serve;
    }
    serving_since_ = std::move(still);
    awaited_since_ = std::move(awaited);
    return all;
  }

  [[nodiscard]] std::string what_lacks(const std::vector<instance>& rows,
                                       const std::vector<application_replica>& all,
                                       std::size_t wanted) const {
    const auto lacks = std::find_if(all.begin(), all.end(), [](const application_replica& r) {
      return r.is_current && !r.serves && !r.is_away && !r.leaves;
    });
    if (lacks == all.end() || wanted == 0) return {};
    const auto& i = rows[static_cast<std::size_t>(lacks - all.begin())];
    if (lacks->is_overdue || value_in(i.config, health_key) == "unhealthy" ||
        told_.starts_with(i.name + " "))
      return i.name + " does not serve, and no further one is renewed: muster logs " + i.name;
    return {};
  }

  std::future<status> step_;
  clock::time_point not_before_;
  std::string failure_;
  std::string told_;
  bool lacks_image_ = false;  ///< and the warning about that is raised
  std::map<std::pair<object_id, std::uint64_t>, clock::time_point> serving_since_;
  std::map<object_id, clock::time_point> awaited_since_;
};

/// All applications, while this member leads. Profiles are read again only after a change.
class kept_applications {
public:
  /// Returns the time until the next call.
  std::chrono::milliseconds reconcile(const context& ctx) {
    if (!leads(ctx)) {
      *this = {};
      return 1s;
    }
    if (!profiles_.empty() && !ctx.server().wait_readable()) return 1s;
    const bool has_changed = ctx.server().local_view()->applied() != read_at_;
    const bool was_empty = profiles_.empty();
    if (has_changed) read_profiles(ctx);
    if (profiles_.empty()) return 1s;
    if (was_empty) return 1ms;  // acts only after the read index above
    for (const auto& [p, wanted] : profiles_)
      if (auto& one = applications_[p.head.id]; has_changed || !one.waits_for_change())
        one.look(ctx, p, wanted);
    return 250ms;
  }

private:
  void read_profiles(const context& ctx) {
    const auto s = ctx.server().local_view();
    read_at_ = s->applied();
    profiles_.clear();
    std::set<object_id> seen;
    for (auto& p : s->all<profile>()) {
      if (const auto wanted = units::number(value_in(p.config, "application.replicas"))) {
        seen.insert(p.head.id);
        profiles_.emplace_back(std::move(p), *wanted);
      } else if (state::is_raised(*s, application_lacks, {}, key_of(p))) {
        kept_application().tell(ctx, p, "");  // its instances stay, and nobody looks after them
        read_at_ = {};                        // checks again that the warning is resolved
      }
    }
    std::erase_if(applications_, [&](const auto& one) { return !seen.contains(one.first); });
  }

  log_index read_at_;
  std::vector<std::pair<profile, std::size_t>> profiles_;  ///< with their number of replicas
  std::map<object_id, kept_application> applications_;
};

}  // namespace

status settle_replica(const context& ctx, const caller& by, const row_key& key) {
  const auto now = ctx.server().read(node::freshness::strict);
  if (!now) return now.error();
  const auto i = now->state->row<instance>(key.project, key.id);
  if (!i || !i->config.contains(replica_of_key)) return ok();
  if (!i->config.contains(replica_leaves_key))
    return has_never_run(*i) ? make_run(ctx, by, *i) : ok();
  const auto patience_s = instances::shutdown_patience_s(expand(*now->state, *i).config);
  (void)ctx.order(by, key, instances::orders::stop{false, patience_s}).ok();  // else by force
  return end_instance(ctx, by, key);
}

periodic_settings application_keeper_of(const context& ctx, raft::stop_member stop) {
  const auto all = std::make_shared<kept_applications>();
  const auto look = [&ctx, all] { return all->reconcile(ctx); };
  return {"applications", look, std::move(stop)};
}

}  // namespace muster::workflows
