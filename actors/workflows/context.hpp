#pragma once
#include "actors/images/fetcher.hpp"
#include "actors/instances/instances_actor.hpp"
#include "actors/networks/follow_scope.hpp"
#include "actors/node/node.hpp"
#include "actors/scheduler/scheduler_actor.hpp"
#include "actors/workflows/caller.hpp"
#include "actors/workflows/peers/heard_while.hpp"
#include "actors/workflows/row_bell.hpp"

namespace muster::workflows {

struct placement_request;
class meetings;
class replica_board;

/// What workflows are made of. All outlive them.
struct services {
  node::node& server;
  row_bell& rows;  ///< rings when pools, networks or what is left of them change
  instances::instances_handle instances;
  scheduler::scheduler_handle scheduler;
  images::fetcher& images;
  std::shared_ptr<instances::instance_driver> driver;
  /// Calls once all image files that were to be dropped before are.
  std::function<void(std::function<void()>)> when_files_dropped;
  std::function<void(const std::string& level, const std::string& line)> log;
  /// `instances.placement.scriptlet`: the member that it sets; none: it leaves the choice.
  std::function<result<member_id>(const state_view&, const placement_request&)> choose_by_script;
  /// Blocks until networks here are what the records say, or have warnings. False: not in time.
  std::function<bool(const networks::follow_scope&)> follow_networks;
};

/// What the cluster does when somebody, or its leader, wants something: workflows are functions on
/// it, with a `caller`. Thread-safe.
class context {
public:
  explicit context(services with);
  ~context();
  context(const context&) = delete;
  context& operator=(const context&) = delete;

  [[nodiscard]] node::node& server() const { return with_.server; }
  [[nodiscard]] images::fetcher& images() const { return with_.images; }
  [[nodiscard]] instances::instance_driver& driver() const { return *with_.driver; }
  [[nodiscard]] const scheduler::scheduler_handle& scheduler() const { return with_.scheduler; }
  [[nodiscard]] row_bell& rows() const { return with_.rows; }
  [[nodiscard]] hearing& heard() const { return heard_; }
  /// @param level info, warning or error
  void log(const std::string& level, const std::string& line) const { with_.log(level, line); }
  void when_files_dropped(std::function<void()> then) const {
    with_.when_files_dropped(std::move(then));
  }
  [[nodiscard]] result<member_id> choose_by_script(const state_view& s,
                                                   const placement_request& about) const {
    return with_.choose_by_script(s, about);
  }

  // --- records, instances and operations of this member
  [[nodiscard]] result<outcome> submit(const caller& by, command_body body) const;
  /// Has this member's instances actor do something, and waits for it.
  [[nodiscard]] status order(const caller& by, const row_key& of,
                             instances::orders::any what) const;
  [[nodiscard]] node::operation new_operation(std::string description,
                                              std::string project = {}) const;
  /// @errors errc::busy
  result<node::operation> begin(node::operation what,
                                std::function<status(node::operations::handle&)> work,
                                std::function<void()> on_cancel = {}) const;
  /// People find its files by its name: links are made, or removed if it is gone.
  void show_files_of(const std::string& project, const std::string& url) const;

  /// Operations that other servers may connect to.
  [[nodiscard]] meetings& meeting_places() const { return *meetings_; }

  /// How replicas stand, with this member as their owner or holder.
  [[nodiscard]] replica_board& replicas() const { return *replicas_; }

  // --- other members
  /// Members that can be reached now.
  [[nodiscard]] std::set<member_id> online() const { return with_.server.online(); }
  [[nodiscard]] std::vector<member> others_online(const state_view& s) const;
  /// GETs this of all other members that are online, at the same time. Bodies of the answers with
  /// 200; who does not answer in time is left out.
  [[nodiscard]] std::vector<std::string> ask_others(
      const state_view& s, const std::string& target,
      std::chrono::seconds within = std::chrono::seconds(1)) const;
  /// The same of some members, each with its own target: what each answers with 200, in their
  /// order.
  [[nodiscard]] std::vector<std::optional<std::string>> ask_each(
      const std::vector<member>& all, const std::function<std::string(const member&)>& target,
      clock::time_point deadline) const;
  /// Waits until what was written here is in force on every other member that is online, so that
  /// who is asked next makes no difference. Blocks; rare changes only.
  void seen_everywhere() const;
  /// The same, and rules, forwards and ways of networks are in force there and here. Blocks.
  /// Gives names of members that are online and have not confirmed it: see networks/in_force.hpp.
  [[nodiscard]] std::vector<std::string> networks_follow(
      const networks::follow_scope& scope = {}) const;
  [[nodiscard]] bool follow_networks_here(const networks::follow_scope& scope = {}) const {
    return with_.follow_networks(scope);
  }
  /// Waits until no role is on the move and every member that is online shows them so. Blocks.
  void roles_rest() const;
  /// On the leader: whether they rest, within a second.
  [[nodiscard]] bool wait_for_roles(log_index index) const;
  /// On the leader: whether all that are online have applied the entry, within a second.
  [[nodiscard]] bool wait_until_applied(log_index index) const;

private:
  /// Until the leader answers `target` with 200, or `here` is true on it. False: there is none.
  bool ask_leader(const std::string& target, const std::function<bool()>& here,
                  clock::time_point deadline) const;
  [[nodiscard]] std::map<std::string, std::string> ask_until_answered(
      const std::string& target) const;

  const services with_;
  mutable hearing heard_;
  std::unique_ptr<meetings> meetings_;
  std::unique_ptr<replica_board> replicas_;
};

/// An operation on an instance. @param url of what else it is about, as one of `kind`
node::operation operation_about(const context& ctx, const state_view& s, const instance& i,
                                const char* description, const char* kind = "",
                                std::string url = {});

}  // namespace muster::workflows
