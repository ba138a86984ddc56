#include "actors/notifications/quorum_watch.hpp"

#include "actors/node/join_token.hpp"
#include "actors/node/secrets.hpp"
#include "actors/notifications/problem_texts.hpp"
#include "actors/reconcile/member_tasks.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <unistd.h>

namespace muster::notifications {

namespace {

/// A shorter time without a leader is an election.
constexpr std::chrono::seconds election_time(5);
constexpr std::chrono::seconds quorum_loss_delay(15);
/// After a power failure, the other servers may take longer to boot than this server.
constexpr std::chrono::seconds boot_delay(120);
/// Follows the id in the stored file until all targets have the message.
constexpr std::string_view unsent_mark = " unsent";

std::string time_in_seconds(std::uint64_t ms) { return node::rfc3339(ms).substr(0, 19) + "Z"; }

std::string no_quorum_name() {
  return std::string(problems::row_of(problems::kind::no_quorum).name);
}

}  // namespace

quorum_watch::quorum_watch(node::local_member& server, problems::survey_function survey)
    : server_(server), survey_(std::move(survey)) {
  if (const auto id = storage::read_file(server.data_dir() + paths::quorum_alert)) open_id_ = *id;
  repeats_opening_ = is_stored_as_unsent_ = open_id_.ends_with(unsent_mark);
  if (repeats_opening_) open_id_.resize(open_id_.size() - unsent_mark.size());
  if (const auto end = open_id_.find('-'); end != std::string::npos)
    lost_ms_ = units::number(open_id_.substr(0, end)).value_or(0);
}

void quorum_watch::store_alert(bool is_unsent) {
  is_stored_as_unsent_ = is_unsent;
  const auto stored =
      storage::write_file_durably(server_.data_dir() + paths::quorum_alert,
                                  open_id_ + std::string(is_unsent ? unsent_mark : ""));
  if (!stored)
    log_line(log_part::server, log_level::warning,
             "Failed to record the loss of the quorum: " + stored.error().detail);
}

void quorum_watch::write_history() {
  if (lost_ms_ != 0) {
    auto& e = unwritten_.emplace();
    e.action = "cluster-quorum-restored";
    e.source = "/1.0/cluster";
    e.context = {{"member", server_.name()},
                 {"since", time_in_seconds(std::exchange(lost_ms_, 0))},
                 {"until", time_in_seconds(wall_ms())},
                 {"unreachable", std::exchange(unreachable_, {})}};
  }
  // If the write is refused, the next check repeats it.
  if (!unwritten_ || !supports(*server_.local_view(), feature::audit_events)) return;
  const auto written = reconcile::commit(server_, record_events{{*unwritten_}});
  if (written || written.error().code == errc::unknown_outcome) unwritten_.reset();
}

std::optional<notification> quorum_watch::on_quorum() {
  has_had_quorum_ = true;
  last_quorum_at_ = clock::now();
  // A server that was reset resolves its alert once it has joined again, and has the targets.
  if (!server_.local_view()->only<cluster>().value_or(cluster{}).enabled) return std::nullopt;
  write_history();
  if (open_id_.empty()) return std::nullopt;
  repeats_opening_ = is_stored_as_unsent_ = false;
  ::unlink((server_.data_dir() + paths::quorum_alert).c_str());
  return notification{
      std::exchange(open_id_, {}),
      "resolved",
      quorum_loss_subject(server_.name()),
      "The member had lost contact with the majority of the voters, and now has a quorum again. "
      "Check \"muster status\" for members that are still down.\n",
      wall_ms(),
      no_quorum_name()};
}

std::optional<notification> quorum_watch::on_lost_quorum() {
  const auto lasted =
      std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - last_quorum_at_);
  const auto reachable = server_.online();
  if (!repeats_opening_ &&
      (!open_id_.empty() || lasted < (has_had_quorum_ ? election_time : boot_delay) ||
       reachable.empty() || *reachable.begin() != server_.self()))
    return std::nullopt;
  const auto s = server_.local_view();
  if (lost_ms_ == 0) {
    lost_ms_ = wall_ms() - lasted.count();
    for (const auto& m : s->all<member>())
      if (!reachable.contains(m.id())) unreachable_ += (unreachable_.empty() ? "" : ", ") + m.name;
  }
  const auto seen = lasted < quorum_loss_delay ? std::nullopt : survey_(false);
  if (!seen) return std::nullopt;
  if (!std::exchange(repeats_opening_, false))
    open_id_ = std::to_string(lost_ms_) + "-" + node::random_hex(8);
  store_alert(true);
  const auto text = describe_quorum_loss(server_.name(), problems::surveyed_problems(*s, *seen));
  return notification{open_id_, "open", text.subject, text.body(), wall_ms(), no_quorum_name()};
}

std::optional<notification> quorum_watch::check(bool has_quorum, bool are_alerts_sent) {
  if (is_stored_as_unsent_ && !repeats_opening_ && are_alerts_sent) store_alert(false);
  return has_quorum ? on_quorum() : on_lost_quorum();
}

}  // namespace muster::notifications
