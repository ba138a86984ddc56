#pragma once
#include "actors/instances/drivers/drivers.hpp"

#include <set>

/// A fake instance driver that only records the calls made to it.
namespace muster::instances {

class fake_driver : public instance_runtime, public instance_processes, public instance_store {
public:
  std::map<object_id, found> running;
  std::map<object_id, std::string> pools;  ///< of the instances that are not in "default"
  std::set<object_id> killed;
  std::vector<std::string> done;  ///< the calls so far, such as "start 7" for instance 7
  status start_ends = ok();       ///< the result that `start` returns

  [[nodiscard]] std::pair<std::string, std::string> program() const override {
    return {"fake", "1"};
  }
  void restore_pool_link(const container&) const override {}
  status prepare_takeover(const container&) override { return ok(); }
  status create(const container& c) override { return note("create", c.id); }
  status start(const container& c) override { return begin(c); }
  status stop(const container& c, bool force, int) override { return end(c.id, force); }
  status freeze(const container& c, bool on) override {
    running[c.id].is_frozen = on;
    return note(on ? "freeze" : "unfreeze", c.id);
  }
  status limit(const container&) override { return ok(); }
  status apply_devices(const container&) override { return ok(); }
  [[nodiscard]] bool has_devices(const container&) const override { return true; }
  status clean_up(const container&) override { return ok(); }
  status publish(const container&, const publish_request&) override { return ok(); }
  status copy_files(const container& c, const std::string&, const std::string&,
                    const std::string&) override {
    return note("keep", c.id);
  }
  status provide_unpacked_image(const container&, object_id) override { return ok(); }
  status create_fresh_root(const container&, const container&) override { return ok(); }
  status copy_to_pool(const container&, const container&,
                      const std::vector<std::string>&) override {
    return ok();
  }
  status unpack_backup(const container&, const backup_request&) override { return ok(); }
  status send_to_server(const container&, const backup_request&) override { return ok(); }
  status receive(const container&, const backup_request&) override { return ok(); }
  status drop(const container&, const std::vector<std::string>&) override { return ok(); }
  status back_up(const container&, const backup_request&) override { return ok(); }
  status send(const container&, const std::vector<std::pair<std::string, std::string>>&,
              const std::function<status(std::string_view)>&) override {
    return ok();
  }
  result<layout> layout_for(const container&) override { return layout::copy; }
  status receive_transfer(const container&, layout, std::uint64_t, const part_source&) override {
    return ok();
  }
  status receive_replacement(const container&, layout, const std::string&,
                             const part_source&) override {
    return ok();
  }
  status send_image(const container&, const std::function<status(std::string_view)>&) override {
    return ok();
  }
  status receive_image(const container&, const part_source&) override { return ok(); }
  status discard_outdated_files(const container& c) override { return note("leave", c.id); }
  status remove(const container& c) override {
    running.erase(c.id);
    return note("remove", c.id);
  }
  void sweep_trash(const std::string&) override {}
  void forget(object_id) override {}
  status activate_root(const container&) override { return ok(); }
  result<int> serve_files(const container& c) override { return files(c); }
  result<int> files(const container&) override { return fail(errc::refused, "there are none"); }
  result<int> files_below(const std::string&) override {
    return fail(errc::refused, "there are none");
  }
  std::shared_ptr<void> block_file_access(object_id) override { return {}; }
  result<pid_t> exec(const container&, const exec_spec&, const host::child_io&) const override {
    return fail(errc::refused, "there is nothing to run");
  }
  void kill(object_id id) override { killed.insert(id); }
  [[nodiscard]] status kill_and_wait(object_id) override { return ok(); }
  [[nodiscard]] std::map<object_id, std::string> list_with_pools() override {
    auto all = pools;
    for (const auto& [id, seen] : running) all.try_emplace(id, "default");
    return all;
  }
  [[nodiscard]] std::map<object_id, found> observe(const std::set<object_id>& ids) override {
    auto all = running;
    std::erase_if(all, [&](const auto& one) { return !ids.contains(one.first); });
    return all;
  }
  [[nodiscard]] std::optional<usage> use_of(object_id) override { return {}; }
  [[nodiscard]] pid_t pid_of(object_id id) override { return running.contains(id) ? 4000 : 0; }
  [[nodiscard]] pid_t last_pid_of(object_id id) const override {
    return running.contains(id) ? 4000 : 0;
  }
  [[nodiscard]] bool has_processes(object_id) const override { return false; }
  [[nodiscard]] std::optional<std::string> stalled_pool_of(object_id) const override { return {}; }
  [[nodiscard]] std::vector<std::string> unpacked() const override { return {}; }
  void remove_unpacked(const std::string&, bool, const std::function<bool()>&) override {}
  void set_pool_status(const std::string&, const status&, bool) override {}
  status pool_status = ok();
  status check_pool(const std::string&) override { return pool_status; }
  void rebalance_cpus(const std::map<object_id, string_map>&) override {}
  [[nodiscard]] std::string lxcfs_generation() const override { return {}; }

private:
  status note(const char* what, object_id id) {
    done.push_back(std::string(what) + " " + std::to_string(id.value));
    return ok();
  }
  status begin(const container& c) {
    (void)note("start", c.id).ok();
    if (start_ends) running[c.id] = {c.cluster, c.uuid, c.generation, true};
    return start_ends;
  }
  status end(object_id id, bool force) {
    running.erase(id);
    return note(force ? "kill" : "stop", id);
  }
};

}  // namespace muster::instances
