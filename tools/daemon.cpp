#include "tools/daemon.hpp"

#include "actors/images/requirements.hpp"
#include "actors/networks/model_builder.hpp"
#include "actors/state/volumes.hpp"
#include "actors/volumes/server_folders.hpp"
#include "actors/workflows/applications/application_reconciler.hpp"
#include "actors/workflows/applications/health_checker.hpp"
#include "actors/workflows/failover/protection_monitor.hpp"
#include "actors/workflows/images/remote/registry.hpp"
#include "actors/workflows/instances/stored_backups.hpp"
#include "actors/workflows/members/member_return.hpp"
#include "actors/workflows/members/rebalancing.hpp"
#include "actors/workflows/networks/applied_changes.hpp"
#include "actors/workflows/placement/loads.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "actors/workflows/vaults/vault_runs.hpp"
#include "actors/workflows/volumes/volume_arrivals.hpp"
#include "actors/workflows/volumes/volume_backups.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/scriptlet/placement_scripts.hpp"
#include "http/server/listen.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/expanded.hpp"
#include "storage/disk/forgetful_env.hpp"
#include "tools/log.hpp"
#include "tools/service/host_shutdown.hpp"
#include "tools/service/notify.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <csignal>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>

namespace muster::tools {

namespace {

constexpr int event_hubs = 2;

[[noreturn]] void stop_member(const failure& why) {
  log_error("this member stops: " + why.detail);
  finish_log();
  ::_exit(1);
}

void log_workflow(const std::string& level, const std::string& line) {
  log_line(log_part::server, named_in<log_level>(log_levels, level).value_or(log_level::info),
           line);
}

/// For tests: a disk that forgets at a crash what was not synced.
rocksdb::Env* env_from_environment() {
  const char* wanted = test_wish("MUSTER_TEST_STORAGE");
  if (!wanted || std::string(wanted) != "forgetful") return nullptr;
  static const auto forgetful = storage::make_forgetful_env();
  return forgetful.get();
}

/// Kept until a new cluster has its first pool, over crashes.
std::string init_mark(const std::string& data_dir) { return data_dir + "/wants-init"; }

}  // namespace

daemon::daemon(daemon_settings with)
    : with_(std::move(with)),
      config_(1),  // raft and links hand over to each other without waking another thread
      system_(config_) {}

node::node_settings daemon::hooks() {
  node::node_settings n;
  n.data_dir = with_.data_dir;
  n.name = with_.name;
  n.level = with_.level;
  n.address = with_.address.empty()
                  ? http::dialled(http::load_addresses(with_.data_dir + "/addresses"))
                  : with_.address;
  n.env = env_from_environment();
  n.stop_member = stop_member;
  n.log = log_info;
  n.show_events = [this](const std::vector<event>& all) { show_events(all); };
  n.show_operation = [this](const node::operation& o) { show_operation(o); };
  n.show_remote_operation = [this](const std::string& json) {
    const bool is_act = json_at(json, "type") == "lifecycle";
    events_.say({is_act ? events::kind::lifecycle : events::kind::operation,
                 json_at(json, "project").value_or(""), 0},
                [&] { return json; });
    if (is_act) return;
    if (api_) api_->hear_operation(json);
    elsewhere_->on_event(json);
  };
  n.show_changes = [this](const row_changes& changes) { show_changes(changes); };
  n.show_replaced = [this] { show_replaced(); };
  n.cut_off = [this](const std::string& print) {
    front_->close_connections_of(print);
    api_->cut_off(print);
  };
  return n;
}

void daemon::show_operation(const node::operation& o) {
  const auto json = http::render::operation_event(o, o.location);
  events_.say({events::kind::operation, o.project, 0}, [&] { return json; });
  if (o.kind != node::op_class::token) node_->tell_others(json);  // they know of it themselves
}

void daemon::show_events(const std::vector<event>& all) {
  event_log_->put(all);
  if (events_.heard->hears(events::kind::lifecycle)) events_.tell_all(events::happened{all});
}

void daemon::spawn_event_hub() {
  events::hub_settings h;
  h.view = [this] { return node_->local_view(); };
  h.render = [](const event& e, const state_view& s) {
    const auto by = s.row<member>({}, {e.by.value});
    return http::render::event(e, by ? by->name : "none");
  };
  h.frame = [](std::string_view json) { return websocket::frame_of(ws_op::text, json); };
  h.stop = stop_member;
  events_.heard = std::make_shared<events::audience>();
  for (int i = 0; i < event_hubs; ++i)
    events_.hubs.push_back(system_.spawn<caf::detached>(events::event_hub, h, events_.heard));
  event_log_ = std::make_unique<events::event_log>([this]() -> events::logging_member {
    const auto r = node_
                       ? node_->now()
                       : fail(errc::unavailable, "this server is not running as a cluster member");
    if (!r) return {};
    return {(*r)->view(), (*r)->who().member, (*r)->replayed_to()};
  });
}

/// Records of images that are gone take their files along; pools and networks are looked at.
void daemon::show_changes(const row_changes& changes) {
  images::drop_files drop;
  const auto first = changes.names.lower_bound({table::image, {}, {}});
  for (auto at = first; at != changes.names.end() && at->first.where == table::image; ++at)
    if (!at->second) drop.fingerprints.push_back(at->first.name);
  if (!drop.fingerprints.empty() && images_) caf::anon_send(images_, std::move(drop));
  if (scheduled_->put(changes) && scheduler_) caf::anon_send(scheduler_, scheduler::look_at_rows{});
  if (touches(changes, table::image)) {
    if (images_) caf::anon_send(images_, images::compare_files{});
    rows_.notify();
  }
  if ((touches(changes, table::image) || touches(changes, table::server_config)) && replicator_)
    caf::anon_send(replicator_, images::look_at_copies{});
  if (touches(changes, table::server_config) || touches(changes, table::project))
    has_new_settings_ = true;
  if (touches(changes, table::member) && is_ready_) settle_syslog();
  if (touches(changes, table::token) && api_) api_->follow_tokens();
  if (const auto scope = networks_ ? networks::scope_of(changes) : std::nullopt)
    caf::anon_send(networks_, networks::records_changed{*scope});
  if (!touches(changes, table::storage_pool) && !touches(changes, table::network) &&
      !touches(changes, table::leftover) && !touches(changes, table::member))
    return;
  rows_.notify();
  if (keeper_) caf::anon_send(keeper_, keeper::look_now{});
}

/// Anything may be another.
void daemon::show_replaced() {
  api_->follow_tokens();
  rows_.notify();
  events_.tell_all(events::state_replaced{});
  caf::anon_send(images_, images::sweep_files{});
  caf::anon_send(replicator_, images::look_at_copies{});
  caf::anon_send(keeper_, keeper::look_now{});
  caf::anon_send(networks_, networks::records_changed{});
  caf::anon_send(scheduler_, scheduler::rows_replaced{});
}

/// A move that was cut short goes on, once the records are known not to be old; what cannot be done
/// yet is tried again, less and less often.
void daemon::settle_folders() {
  std::chrono::milliseconds wait{100};
  std::string said;
  while (!is_stopping_) {
    if (const auto me = node_->wait_readable() ? node_->acting() : std::nullopt) {
      const auto there = volumes::settle_server_folders(*me->view, me->self, with_.data_dir);
      if (there) return;
      if (said != there.error().detail) log_error(said = there.error().detail);
      wait = std::min<std::chrono::milliseconds>(2 * wait, std::chrono::minutes(1));
    }
    rows_.wait_until(node::clock::now() + wait, [this] { return is_stopping_.load(); });
  }
}

void daemon::spawn_keeper() {
  keeper::keeper_settings k;
  k.data_dir = with_.data_dir;
  k.acting = [this] { return node_->acting(); };
  k.readable = [this] { return node_->wait_readable(); };
  k.told_pool = [driver = driver_](const std::string& pool, const status& in_place,
                                   bool is_mounted) {
    driver->set_pool_status(pool, in_place, is_mounted);
  };
  k.write = [this](command_body body) {
    return node_->write(std::move(body), {}, "keeper", node::clock::now() + limits::write_deadline);
  };
  k.told_ready = [this] {
    if (!is_in_place_.exchange(true)) {
      const std::lock_guard guard(settling_lock_);
      if (!is_stopping_) settling_ = std::thread([this] { settle_folders(); });
    }
    rows_.notify();
  };
  k.log = log_of(log_part::keeper);
  keeper::report_unmounted_pools(k);
  keeper_ = system_.spawn<caf::detached>(keeper::keeper_actor, std::move(k));
}

void daemon::spawn_networks() {
  networks::member_access n;
  n.data_dir = with_.data_dir;
  n.acting = [this] {  // what is in force is not undone by older records
    const auto r = node_->now();
    return r && !(*r)->may_have_gone_back() ? node_->acting() : std::nullopt;
  };
  n.readable = [this] { return node_->wait_readable(); };
  n.has_leader = [this] {
    const auto r = node_->now();
    return r && (*r)->has_leader();
  };
  n.is_removed = [this] { return node_->why_removed().has_value(); };
  n.write = [this](command_body body) {
    return node_->write(std::move(body), {}, "networks",
                        node::clock::now() + limits::write_deadline);
  };
  n.log = log_of(log_part::keeper);
  n.is_online = [this](member_id id) { return node_->online().contains(id); };
  networks_ = system_.spawn<caf::detached>(networks::networks_actor,
                                           networks::networks_settings{std::move(n)});
}

/// Waits until what the records say now is in force here. False: a warning about what is not could
/// not be written. None: it has not looked in time.
std::optional<bool> daemon::follow_networks(const networks::reconcile_scope& scope,
                                            bool reports_host) {
  const auto done = std::make_shared<std::promise<bool>>();
  caf::anon_send(networks_, networks::records_changed{scope, done, reports_host});
  auto followed = done->get_future();
  if (followed.wait_for(limits::parts_deadline) != std::future_status::ready) return std::nullopt;
  return followed.get();
}

/// No instance starts before the networks here have followed current records once.
status daemon::wait_for_rules() {
  if (has_rules_) return ok();
  if (auto current = node_->wait_readable(); !current) return current;
  if (!follow_networks({}, false) || !node_->acting())
    return fail(errc::unavailable, "the networks of this member are not set up yet");
  has_rules_ = true;
  return ok();
}

/// An instance with ACLs of its own, or an isolated one on a shared network, must not send or
/// receive anything before the rules know its NICs.
status daemon::wait_for_nic_rules(const instance& row) {
  if (!networks::needs_rules_before_start(*node_->local_view(), row)) return ok();
  if (!follow_networks(networks::reconcile_scope::of(row.head.project, false), false)
           .value_or(false))
    return fail(errc::unavailable, "The network rules for its NICs were not loaded in time");
  return workflows::check_local_rules(*node_->local_view(), node_->self(), row);
}

/// The actors that keep what lies on this server's disk as the records want it.
void daemon::spawn_keepers() {
  driver_ = instances::make_driver(with_.data_dir);
  images::images_settings i;
  i.server = node_.get();
  i.data_dir = with_.data_dir;
  i.remove_unpacked = [driver = driver_](const std::string& image, bool for_good,
                                         const std::function<bool()>& is_free) {
    driver->remove_unpacked(image, for_good, is_free);
  };
  i.unpacked = [driver = driver_] { return driver->unpacked(); };
  fetcher_ = std::make_unique<images::fetcher>(*node_, with_.data_dir);
  i.files = fetcher_.get();
  driver_->replace_damaged_image = [this](const std::string& image) {
    return fetcher_->replace_damaged(image);
  };
  replicator_ = system_.spawn<caf::detached>(images::image_replicator,
                                             images::replicator_of(*node_, stop_member));
  scheduler_ = system_.spawn<caf::detached>(
      scheduler::scheduler_actor,
      scheduler::scheduler_settings{
          [this] { return node_->local_view(); }, [this] { return node_->online(); },
          [this] {
            const auto r = node_->now();
            return r && (*r)->board().raft.now == raft::role::leader && (*r)->has_leader();
          },
          scheduled_, [this] { return workflows::measured_hosts(*work_); }, stop_member});
  reader_ = system_.spawn<caf::detached>(
      images::image_reader,
      images::reader_settings{with_.data_dir, fetcher_.get(), log_of(log_part::images)});
  images_ = system_.spawn<caf::detached>(images::images_actor, std::move(i));
  instances::instances_settings k;
  k.data_dir = with_.data_dir;
  k.driver = driver_;
  k.acting = [this] { return node_->acting(); };
  k.readable = [this]() -> status {
    if (!rows_.wait_until(node::clock::now() + std::chrono::seconds(1),
                          [this] { return is_in_place_.load(); }))
      return fail(errc::unavailable,
                  "the storage pools and networks of this member are not set up yet");
    auto ruled = wait_for_rules();
    return ruled ? node_->wait_readable() : ruled;
  };
  k.write = [this](command_body body, const requestor& who, const std::string& trace) {
    return node_->write(std::move(body), who, trace, node::clock::now() + limits::write_deadline);
  };
  k.fetch_image = [this](project_id where, const std::string& image) {
    return fetcher_->fetch(where, image);
  };
  k.log = log_of(log_part::instances);
  k.admit = [this, fence = fence_](const state_view& s, const instance& row) {
    if (auto ruled = wait_for_rules(); !ruled) return ruled;
    const bool has_cgroup_v1 = ::access("/sys/fs/cgroup/systemd", F_OK) == 0;
    auto fits = images::check_requirements(row.config, expand(s, row).config, has_cgroup_v1);
    return fits ? fence->admit(s, row) : fits;
  };
  k.await_nic_rules = [this](const instance& row) { return wait_for_nic_rules(row); };
  k.snapshot_volume = [this](const volume& v, const volume_snapshot& made) {
    return workflows::snapshot_volume(*work_, {{}, "schedule"}, v, made);
  };
  k.has_files = [this](const state_view& s, const volume& v, const std::string& uuid) -> status {
    const auto at = s.row<member>({}, {v.owner.value});
    if (!at) return fail(errc::not_found, "Cluster member not found");
    if (v.owner != node_->self() && !node_->online().contains(v.owner))
      return fail(errc::unavailable, "Cluster member \"" + at->name + "\" is offline");
    return workflows::confirm_files(*work_, workflows::internal_caller("reconcile"),
                                    {*at, state::pool_name(s, v), {uuid}}, "GET");
  };
  k.forced_ends = [fence = fence_] { return fence->ends(); };
  k.has_booted = [this] { has_booted_ = true; };
  instances_ = system_.spawn<caf::detached>(instances::instances_actor, std::move(k));
}

/// What the cluster does when somebody, or its leader, wants something.
void daemon::spawn_workflows() {
  work_ = std::make_unique<workflows::context>(
      workflows::services{*node_, rows_, instances_, scheduler_, *fetcher_, driver_,
                          [this](std::function<void()> then) {
                            caf::anon_send(images_, images::tell_when_dropped{std::move(then)});
                          },
                          log_workflow,
                          [this](const state_view& s, const workflows::placement_request& about) {
                            return api_->scripts().choose(s, about);
                          },
                          [this](const networks::reconcile_scope& scope) {
                            return follow_networks(scope, true).value_or(false);
                          }});
  refresher_ = system_.spawn<caf::detached>(
      workflows::image_refresher, workflows::make_refresher_settings(*work_, stop_member));
}

/// What ends containers here that may be started elsewhere.
void daemon::make_fence() {
  fence::fence_settings f;
  f.data_dir = with_.data_dir;
  f.acting = [this] { return node_->acting(); };
  f.readable = [this] { return node_->wait_readable(); };
  f.write = [this](command_body body) -> status {
    auto done =
        node_->write(std::move(body), {}, "fence", node::clock::now() + limits::write_deadline);
    return done ? ok() : status(done.error());
  };
  f.stop = stop_member;
  fence_ = std::make_shared<fence::fence>(std::move(f));
}

/// As by SIGTERM, but that no instance is left running here. Who has asked hears when they have
/// ended and the member has stopped: its disk is free then.
status daemon::shut_down() {
  fence_->stand_down();
  auto ended = has_ended_instances_.exchange(true) ? ok() : end_instances();
  if (!ended) log_error(ended.error().detail);
  node_->stop();
  ::kill(::getpid(), SIGTERM);
  return ended;
}

/// They stay wanted: the next start of this server starts them again.
status daemon::end_instances() {
  caf::anon_send_exit(instances_, caf::exit_reason::user_shutdown);
  caf::scoped_actor waits{system_};
  waits->wait_for(instances_);
  const auto me = node_->acting();
  if (!me) return ok();
  std::vector<instances::container> here;
  for (const auto& i : me->view->referring<instance>(by_id(table::member, me->self)))
    if (driver_->pid_of(i.head.id) != 0)
      here.push_back(instances::container_of(*me->view, i, with_.data_dir));
  return end_in_order(*driver_, here);
}

std::vector<std::optional<std::string>> daemon::ask_all(
    const std::vector<std::pair<member_id, std::string>>& targets) const {
  std::vector<member> all;
  for (const auto& [id, target] : targets) all.push_back(api_->local_member(id).value_or(member{}));
  return work_->ask_each(
      all,
      [&](const member& m) { return targets[static_cast<std::size_t>(&m - all.data())].second; },
      node::clock::now() + limits::dial_deadline);
}

status daemon::start() {
  if (with_.bootstrap)
    if (auto begun = node::find_identity(with_.data_dir); begun && !*begun)
      if (auto marked = storage::write_file_durably(init_mark(with_.data_dir), "", 0600); !marked)
        return marked;
  make_listeners();
  spawn_event_hub();
  syslog_ = std::make_unique<syslog_socket>(
      with_.data_dir + "/syslog.socket", [this](const std::string& text) {
        events_.say({events::kind::acl, {}, 0},
                    [&] { return http::render::acl_event(text, with_.name); });
      });
  set_log_hearer([this](const std::string& level, const std::string& text) {
    events_.say({events::kind::logging, {}, 0}, [&] {
      return http::render::log_event(level, text, {}, is_ready_ ? node_->name() : with_.name);
    });
  });
  node_ = std::make_unique<node::node>(system_, hooks());
  elsewhere_ = std::make_unique<http::remote_operations>(
      [this] { return node_->online(); }, [this](const auto& targets) { return ask_all(targets); },
      [this](const std::string& project, const std::string& json) {
        events_.say({events::kind::operation, project, 0}, [&] { return json; });
      });
  probe_ = std::make_unique<link::probe_host>([this] { return node_->report(); });
  make_fence();
  spawn_keepers();
  spawn_keeper();
  spawn_networks();
  spawn_workflows();
  api_ = std::make_unique<http::api>(http::services{
      *work_, events_, *addresses_, [this] { return shut_down(); }, *probe_, refresher_,
      [this] { return is_booted(); },
      [this](const auto& project, const auto& answer) { elsewhere_->expect(project, answer); }});
  http::add_resources(*api_);
  http::front_settings f;
  f.handle = [this](http::request& r) { return api_->handle(r); };
  f.on_upgrade = [this](const std::string& protocol, http::request& r) {
    return api_->on_upgrade(protocol, r);
  };
  f.is_quick = [this](http::request& r) { return api_->is_quick(r); };
  f.is_upload = http::api::is_upload;
  f.admit = [this](http::request& r) { return api_->admit(r); };
  f.is_proxy = [this](const std::string& host) {
    const auto config = node_->local_view()->only<server_config>().value_or(server_config{}).config;
    const auto all = units::list(value_in(config, "core.https_trusted_proxy"));
    return std::find(all.begin(), all.end(), host) != all.end();
  };
  f.is_stranger = [this](const http::peer_info& peer) { return api_->is_stranger(peer); };
  f.shares_of = [this](const http::peer_info& peer) { return api_->shares_of(peer); };
  front_ = std::make_unique<http::front>(std::move(f));

  if (auto started = node_->start(with_.bootstrap); !started) return started;
  if (auto heard = addresses_->start(with_.address, node_->address()); !heard) return heard;
  const auto own = node_->local_view()->row<member>({}, {node_->self().value});
  listen_at_own_addresses(own.value_or(member{}).own_config);
  const auto socket = with_.data_dir + "/unix.socket";
  is_socket_kept_ = http::kept_socket(socket) >= 0;
  if (auto listening = front_->listen_unix(socket); !listening) return listening;
  if (auto given = is_socket_kept_ ? ok() : give_to_group(socket); !given) return given;
  if (auto served = serve_guests(); !served)
    log_error("Failed to start the guest API: " + served.error().detail);
  if (auto stored = storage::write_file_durably(with_.data_dir + "/incus.pid",
                                                std::to_string(::getpid()) + "\n", 0644);
      !stored)
    return stored;
  return ok();
}

bool daemon::is_clustered() const { return node_->is_clustered(); }
bool daemon::is_joining() const { return node_->is_joining(); }
bool daemon::has_member() const { return node_->now().ok(); }

status daemon::join(const std::string& token) {
  if (auto joined = node_->join({token, with_.name, with_.address}); !joined) return joined;
  work_->wait_for_stable_roles();
  return ok();
}

bool daemon::wants_init() const { return ::access(init_mark(with_.data_dir).c_str(), F_OK) == 0; }

void daemon::ready() {
  ::unlink(init_mark(with_.data_dir).c_str());
  ready_since_ = std::chrono::steady_clock::now();
  is_ready_ = true;
  const auto serves =
      "member " + node_->name() + " serves " +
      (node_->address().empty() ? with_.data_dir + "/unix.socket" : node_->address());
  log_info(serves);
  tell_ready(serves);
  workflows::drop_unfinished_backups(*work_);
  workflows::drop_expired_backups(*work_);
  settle_syslog();
  following_ = std::thread([this] { follow_address(); });
  fences_ = system_.spawn<caf::detached>(fence::fence_actor, fence_);
  healer_ = system_.spawn<caf::detached>(workflows::healer,
                                         workflows::make_healer_settings(*work_, stop_member));
  replicas_ = system_.spawn<caf::detached>(workflows::replica_reconciler,
                                           workflows::make_replica_settings(*work_, stop_member));
  for (const auto of : {workflows::make_vault_scheduler, workflows::make_application_reconciler,
                        workflows::make_health_checker, workflows::make_member_return,
                        workflows::make_backup_cleaner, failover::make_protection_monitor})
    periodic_.push_back(caf::actor_cast<caf::actor>(
        system_.spawn<caf::detached>(workflows::periodic, of(*work_, stop_member))));
}

void daemon::tell_of_links() {
  if (api_) api_->tell_of_links();
}

void daemon::keep_house() {
  node_->keep_house();
  if (events_.heard->all() != 0) node_->hear_others();
  api_->keep_house();
  settle_syslog();
  workflows::drop_expired_backups(*work_);
  workflows::drop_unused_layers(*work_);
  workflows::rebalance_if_due(*work_, ++minutes_);
  caf::anon_send(images_, images::sweep_files{});
  caf::anon_send(reader_, images::read_a_file{});
}

void daemon::stop() {
  is_stopping_ = true;
  {
    const std::lock_guard guard(syslog_lock_);
    syslog_.reset();
  }
  rows_.notify();
  if (auto last =
          [this] {
            const std::lock_guard guard(settling_lock_);
            return std::move(settling_);
          }();
      last.joinable())
    last.join();
  is_ready_ = false;
  caf::anon_send_exit(fences_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(healer_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(replicas_, caf::exit_reason::user_shutdown);
  for (const auto& one : periodic_) caf::anon_send_exit(one, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(refresher_, caf::exit_reason::user_shutdown);
  if (fence_) fence_->stand_down();
  if (node_ && !has_ended_instances_) node_->hand_over();  // else it was done
  if (guests_) guests_->stop();
  if (front_) front_->stop();
  caf::anon_send_exit(instances_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(images_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(replicator_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(scheduler_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(reader_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(keeper_, caf::exit_reason::user_shutdown);
  caf::anon_send_exit(networks_, caf::exit_reason::user_shutdown);
  for (const auto& hub : events_.hubs) caf::anon_send_exit(hub, caf::exit_reason::user_shutdown);
  if (node_) node_->stop();
  if (event_log_) event_log_->stop();
  if (following_.joinable()) following_.join();
  ::unlink((with_.data_dir + "/incus.pid").c_str());
  if (!is_socket_kept_) ::unlink((with_.data_dir + "/unix.socket").c_str());
}

}  // namespace muster::tools
