#pragma once
#include "actors/images/fetcher.hpp"
#include "actors/instances/worker.hpp"
#include "actors/replicas/call_handlers.hpp"
#include "actors/scheduler/scheduler_actor.hpp"
#include "actors/workflows/handlers/handlers.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "storage/data_layout.hpp"
#include "tests/actors/fake_driver.hpp"
#include "tests/actors/stepped.hpp"

#include <filesystem>
#include <mutex>
#include <thread>

/// Members that run the real workflows, call handlers and state machine in one process. The Raft
/// log, the network and the drivers are fakes.
namespace muster::fakes {

/// The state that all members share: a write is committed and applied at once.
struct shared_log {
  std::mutex lock;
  world w = cluster_of({"n2", "n3"});
  std::set<member_id> online{{1}, {2}, {3}};
  std::map<member_id, const rpc::handlers*> handlers;

  std::unique_ptr<state_view> view() {
    const std::lock_guard guard(lock);
    return std::make_unique<storage::map_view>(w.state);
  }
  result<outcome> write(command_body body, const requestor& who = {"root", "unix", "@"}) {
    const std::lock_guard guard(lock);
    auto done = w.apply(std::move(body), {}, who);
    return done.done ? result<outcome>(done) : done.why;
  }
};

class fake_member final : public node::local_member {
public:
  fake_member(shared_log& log, member_id id) : log_(log), id_(id) {
    data_dir_ = std::filesystem::temp_directory_path() / "muster-test-XXXXXX";
    BOOST_REQUIRE(::mkdtemp(data_dir_.data()));
  }
  ~fake_member() override { std::filesystem::remove_all(data_dir_); }

  [[nodiscard]] member_id self() const override { return id_; }
  [[nodiscard]] std::string name() const override { return "n" + std::to_string(id_.value); }
  [[nodiscard]] bool is_clustered() const override { return true; }
  [[nodiscard]] const std::string& data_dir() const override { return data_dir_; }
  [[nodiscard]] std::set<member_id> online() const override { return log_.online; }
  [[nodiscard]] member_id leader() const override { return {1}; }
  [[nodiscard]] result<std::vector<member_id>> voters() const override { return std::vector<member_id>{{1}, {2}, {3}}; }
  [[nodiscard]] std::unique_ptr<state_view> local_view() const override { return log_.view(); }
  [[nodiscard]] std::optional<acting_member> acting() const override { return acting_member{id_, "u", log_.view()}; }
  [[nodiscard]] result<reading> read(node::freshness) const override { return reading{log_.view(), {}}; }
  [[nodiscard]] status wait_readable() const override { return ok(); }
  result<outcome> write(command_body body, const requestor& who, const std::string&, rpc::clock::time_point) override {
    return log_.write(std::move(body), who);
  }
  node::operations& ops() override { return operations_; }
  [[nodiscard]] result<std::shared_ptr<node::runtime>> now() const override { return fail(errc::unavailable, "a fake has no Raft"); }
  status go_on_from(const std::string&, const std::string&, const std::vector<member_key>&) override {
    return fail(errc::bad_request, "the server is not empty");
  }

private:
  shared_log& log_;
  const member_id id_;
  std::string data_dir_;
  node::operations operations_{[](const node::operation&) {}};
};

/// Passes each encoded call to the other member's handlers.
class fake_client final : public rpc::client {
public:
  fake_client(shared_log& log, member_id from) : log_(log), from_(from) {}

  [[nodiscard]] result<std::shared_ptr<tls::stream>> connect(const member&, const rpc::encoded_call&) const override {
    return fail(errc::unavailable, "a fake has no streams");
  }

private:
  /// Collects the data, and delivers the call at the end.
  struct buffered_upload final : rpc::upload {
    std::function<status(const std::string&)> deliver;
    std::string data;
    bool is_rejected = false;

    status write(std::string_view part) override {
      data += part;
      auto done = part.empty() ? deliver(data) : ok();
      is_rejected = !done;
      return done;
    }
    [[nodiscard]] bool was_rejected() const override { return is_rejected; }
  };

  [[nodiscard]] result<std::string> deliver(const rpc::caller& by, const member& to, const rpc::encoded_call& call,
                                            const std::string& data) const {
    if (!log_.online.contains(to.id())) return fail(errc::unavailable, "Cluster member \"" + to.name + "\" is offline");
    const auto receive = [&](const auto& unpack, const auto&) { return unpack([&](const part_sink& take) { return take(data); }); };
    return log_.handlers.at(to.id())->serve({by, log_.view()->row<member>({}, {from_.value})->fingerprint, receive}, call);
  }
  [[nodiscard]] result<std::string> send(const rpc::caller& by, const member& to, const rpc::encoded_call& call,
                                         const rpc::call_options& how) const override {
    if (how.was_answered) *how.was_answered = log_.online.contains(to.id());
    return deliver(by, to, call, {});
  }
  [[nodiscard]] std::shared_ptr<rpc::upload> send_upload(const rpc::caller& by, const member& to, const rpc::encoded_call& call,
                                                         const rpc::encoded_call&, const rpc::upload_options&) const override {
    auto upload = std::make_shared<buffered_upload>();
    upload->deliver = [=, this](const std::string& data) { return rpc::decode_reply<unit>(deliver(by, to, call, data)); };
    return upload;
  }

  shared_log& log_;
  const member_id from_;
};

/// A driver whose instances have a directory with an identity, and a text as their content.
struct driver_with_files final : instances::fake_driver {
  std::map<object_id, std::string> content;
  status create_ends = ok();
  status receive_ends = ok();

  status create(const instances::container& c) override {
    if (!create_ends) return create_ends;
    const auto directory = instances::container_directory(c.data_dir, c.id);
    std::filesystem::create_directories(directory);
    content.try_emplace(c.id, "created as " + c.host_name + " in " + c.data_dir);
    return instances::store_container_identity(directory, {c.cluster, c.uuid, c.generation, instances::layout::copy});
  }
  status send(const instances::container& c, const box::name_pairs&, const part_sink& take) override { return take(content.at(c.id)); }
  status receive_transfer(const instances::container& c, instances::layout, std::uint64_t, const part_source& give) override {
    if (!receive_ends) return receive_ends;
    std::filesystem::create_directories(instances::container_directory(c.data_dir, c.id) + "/" + instances::arrived_name);
    return give([&](std::string_view part) {
      content[c.id] = part;
      return ok();
    });
  }
};

struct fake_server {
  fake_server(shared_log& log, member_id id)
      : server(log, id), peers(log, id), images(server, peers, server.data_dir()), ctx(services()) {
    with.data_dir = server.data_dir();
    with.drivers = ctx.drivers();
    with.acting = [this] { return server.acting(); };
    with.readable = [] { return ok(); };
    with.write = [&log](command_body body, const requestor& who, const std::string&) { return log.write(std::move(body), who); };
    with.fetch_image = [](project_id, const std::string&) { return ok(); };
    with.log = [](const std::string&) {};
    with.admit = [](const state_view&, const instance&) { return ok(); };
    with.forced_ends = [] { return 0; };
    replicas::add_call_handlers(calls, ctx);
    workflows::add_cluster_call_handlers(calls, ctx);
    workflows::add_instance_call_handlers(calls, ctx);
    workflows::add_volume_call_handlers(calls, ctx);
    log.handlers[id] = &calls;
  }

  [[nodiscard]] scheduler::scheduler counted_scheduler() const {
    scheduler::scheduler one({[this] { return server.local_view(); }, [this] { return server.online(); }, [] { return true; },
                              std::make_shared<scheduler::changed_rows>(), [] { return std::map<member_id, scheduler::measured>{}; }, {}});
    one.count_all();
    return one;
  }
  workflows::services services() {
    return {{server, peers, {driver, driver, driver, driver},
             [this](const instances::order_ptr& what) { what->answer.set_value(instances::carry_out(with, *what)); },
             [](project_id, const std::string&) { return ok(); }, [](const std::string&, const std::string&) {}},
            rows,
            [this](scheduler::placement_wish what, bool) { return counted_scheduler().choose({std::move(what), false}); },
            [this](bool) -> scheduler::fleet { return counted_scheduler().show(); },
            [this](const scheduler::planned_move& move, std::chrono::milliseconds) { return counted_scheduler().rank(move); },
            [this](const scheduler::balance_request& request) { return scheduler::plan_shifts(counted_scheduler().show(), request); },
            images,
            [](std::chrono::seconds) { return true; },
            [](const state_view&, const workflows::placement_request&) { return member_id{}; },
            [](const networks::reconcile_scope&) { return true; }};
  }

  fake_member server;
  fake_client peers;
  std::shared_ptr<driver_with_files> driver = std::make_shared<driver_with_files>();
  images::fetcher images;
  storage::change_signal rows;
  instances::instances_settings with;
  rpc::handlers calls;
  workflows::context ctx;
};

struct three_members {
  shared_log log;
  fake_server n1{log, {1}};
  fake_server n2{log, {2}};
  fake_server n3{log, {3}};
  const rpc::caller by{{"root", "unix", "@"}, "test"};

  member row_of(const fake_server& s) { return *log.view()->row<member>({}, {s.server.self().value}); }
  std::optional<instance> find(const std::string& name) { return log.view()->by_name<instance>(an_instance(log.w, name).head.project, name); }
  instance planned(const std::string& name) {
    auto i = an_instance(log.w, name);
    i.uuid = "uuid-" + name;
    i.generation = 1;
    i.status = instance_status::creating;
    return i;
  }
  instance launch(const std::string& name, const fake_server& on) {
    const auto made = workflows::create_on(n1.ctx, by, planned(name), row_of(on), true);
    BOOST_REQUIRE_MESSAGE(made.ok(), (made ? "" : made.error().detail));
    return *find(name);
  }
  /// Returns the members on which the instance runs, such as "n2".
  std::string runs_on(const instance& i) {
    std::string names;
    for (const auto* s : {&n1, &n2, &n3})
      if (s->driver->running.contains(i.head.id)) names += s->server.name();
    return names;
  }
  /// Waits for an operation, and returns its error.
  static std::string error_of(fake_server& on, const result<node::operation>& begun) {
    if (!begun) return begun.error().detail;
    for (const auto until = rpc::clock::now() + std::chrono::seconds(60); rpc::clock::now() < until; std::this_thread::sleep_for(std::chrono::milliseconds(5)))
      for (const auto& o : on.server.ops().list())
        if (o.uuid == begun->uuid && o.has_ended()) return o.error;
    return "the operation has not ended";
  }
};

}  // namespace muster::fakes
