#include "actors/node/stores/damage_tracker.hpp"

#include "actors/node/stores/member_stores.hpp"
#include "actors/raft/core/quorum.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <unistd.h>

namespace muster::node {

namespace {

/// Also returns true for an unknown configuration.
bool others_can_form_quorum(const raft::configuration& members, member_id self) {
  std::map<member_id, bool> votes;
  for (const auto id : raft::all_of(members)) votes[id] = id != self;
  return raft::count_votes(members, votes) == raft::tally::won;
}

raise_warning warning_about(member_id id, std::string type, std::string message) {
  return {std::move(type), id, {}, std::move(message), severity::high};
}

}  // namespace

damage_tracker::damage_tracker(std::string data_dir, member_id self, const member_stores& stores)
    : data_dir_(std::move(data_dir)),
      self_(self),
      is_needed_for_quorum_(!others_can_form_quorum(raft::members_of(stores.plan.start), self)),
      is_repairing_(!stores.log_damage.empty()),
      is_state_lost_(stores.plan.is_state_lost),
      log_damage_(stores.log_damage) {
  const auto text = storage::read_file(data_dir_ + paths::unreported_replacement);
  if (const auto end = text ? text->find('\n') : std::string::npos; end != std::string::npos)
    unreported_ = warning_about(self_, text->substr(0, end), text->substr(end + 1));
}

void damage_tracker::set_repairing(bool is_repairing) {
  const std::lock_guard guard(lock_);
  if (is_repairing) log_damage_ = lost_entries_damage;
  is_repairing_ = is_repairing;
}

std::string damage_tracker::description() const {
  const std::lock_guard guard(lock_);
  if (is_repairing_) return "its Raft log is damaged (" + log_damage_ + ")";
  return is_state_lost_ ? "its cluster state is damaged or missing, and its Raft log is too short "
                          "to rebuild that state"
                        : "";
}

failure damage_tracker::refusal(bool is_alone) const {
  std::string outlook = "No other member can repair it. To continue";
  if (is_repairing_ && !is_alone && !is_needed_for_quorum_)
    outlook =
        "It does not vote, and repairs itself as soon as the other voters have a quorum without "
        "it. If they cannot get a quorum";
  else if (!is_repairing_ && !is_alone)
    outlook = "It fetches the state from another member. If no other member returns";
  return fail(errc::unavailable,
              "This member serves no requests, because " + description() +
                  ". It keeps its instances. " + outlook +
                  ", stop musterd, and see what is readable with `muster recover --dry-run "
                  "--data-dir " +
                  shell_word(data_dir_) + "`. Then run `muster recover`" +
                  (is_alone ? "" : " on the member with the newest log") +
                  ". Do not delete or move the data directory: it holds instances and volumes");
}

raise_warning damage_tracker::repair_notice() const {
  const std::lock_guard guard(lock_);
  return warning_about(self_, warning_type::raft_log_damaged, log_damage_);
}

status damage_tracker::record_replacement_of_lost_state() {
  if (is_repairing_) return ok();  // the repair notice reports the damage
  return record_replacement(warning_type::raft_log_damaged,
                            "its cluster state was damaged or missing, and its Raft log was too "
                            "short to rebuild that state. It has fetched another member's state");
}

status damage_tracker::record_replacement_of_diverged_state(const std::string& file) {
  return record_replacement(warning_type::state_replaced,
                            "its state differed from that of most voters, and is kept in " + file +
                                ", in the format of `muster backup`");
}

status damage_tracker::record_replacement(const std::string& type, const std::string& message) {
  MUSTER_TRY(storage::write_file_durably(data_dir_ + paths::unreported_replacement,
                                         type + "\n" + message));
  const std::lock_guard guard(lock_);
  unreported_ = warning_about(self_, type, message);
  is_reporting_ = false;  // a report that is under way is about an earlier replacement
  return ok();
}

std::optional<raise_warning> damage_tracker::begin_report() {
  const std::lock_guard guard(lock_);
  if (!unreported_ || std::exchange(is_reporting_, true)) return std::nullopt;
  return unreported_;
}

void damage_tracker::end_report(bool is_raised) {
  const std::lock_guard guard(lock_);
  if (!std::exchange(is_reporting_, false) || !is_raised) return;
  unreported_.reset();
  // If the file stays, the next run raises the warning again.
  ::unlink((data_dir_ + paths::unreported_replacement).c_str());
}

}  // namespace muster::node
