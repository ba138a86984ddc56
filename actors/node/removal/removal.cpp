#include "actors/host/limits/running.hpp"
#include "actors/node/node.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/limits.hpp"

/// A server that is taken out of its cluster: what it is told, and how it becomes empty.
namespace muster::node {

namespace {

constexpr const char* forced_header = "x-muster-removed";

}  // namespace

// --- the cluster's side

std::optional<removal_notice> node::notice_for(const std::string& fingerprint, member_id id) const {
  auto r = now();
  if (!r) return std::nullopt;
  const auto gone = (*r)->view()->row<removed_member>({}, {id.value});
  if (!gone || gone->fingerprint != fingerprint) return std::nullopt;
  auto when = rfc3339(gone->head.created_ms).substr(0, 19);
  when[10] = ' ';
  return removal_notice{"The member \"" + gone->name + "\" was removed from the cluster on " +
                            when + " UTC by " + (gone->by.empty() ? "the cluster" : gone->by),
                        gone->forced};
}

/// Whether the change of members has reached the end: from then on it is not needed any more.
bool node::is_out(member_id id) const {
  auto r = now();
  return r && !(*r)->view()->row<member>({}, {id.value}) && !(*r)->is_in_configuration(id);
}

// --- the removed server's side

std::optional<std::string> node::why_removed() const {
  const auto notice = removed_.load();
  if (!notice) return std::nullopt;
  return notice->text + ". This server no longer serves requests as a cluster member" +
         (notice->forced
              ? ": stop it, run `muster reset --data-dir " + with_.data_dir +
                    " --yes`, then it is a new empty server and can join with a new token"
              : " and becomes a new empty server now");
}

void node::learn_removal(const removal_notice& notice) {
  if (!removed_.compare_exchange(nullptr, std::make_shared<removal_notice>(notice))) return;
  is_removed_ = true;
  warn_on_error(store_removed(with_.data_dir, notice),
                "Failed to store the notice of this member's removal");
  with_.log(*why_removed());
  with_.on_standing_changed();
}

bool node::is_former_member() const {
  const auto notice = removed_.load();
  return (is_superseded_ || (notice && notice->forced)) && !stopping_ && now();
}

bool node::awaits_reset() const {
  const auto notice = removed_.load();
  return notice && !notice->forced && !stopping_;
}

/// By its own log: it was there until the end.
void node::look_for_own_removal() {
  auto r = now();
  if (!r || !is_out((*r)->who().member)) return;
  if (auto notice = notice_for(*tls::fingerprint_of(own_.certificate), (*r)->who().member))
    learn_removal(*notice);
}

/// Asks a member to dial this one. One that does not let it in may say that it was taken out. Gives
/// the HTTP status; 0: no answer.
int node::knock(const link::peer& at) {
  const auto deadline = clock::now() + limits::dial_deadline;
  auto stream = dial_member(at.address, at.fingerprint, deadline);
  if (!stream) return 0;
  tls::http_request ask;
  ask.method = "POST";
  ask.target = "/internal/knock";
  ask.headers["X-Muster-Member"] = std::to_string(self().value);
  auto answer = identity_.request_with_claim(**stream, at.id, ask, {deadline, 4096, {}});
  if (!answer) return 0;
  if (answer->status == 410)
    learn_removal({answer->body, answer->headers[forced_header] != "empty"});
  return answer->status;
}

void node::reset() {
  const auto one_at_a_time = lock_membership();
  if (!one_at_a_time || stopping_) return;  // after a timeout, the membership actor tries again
  fault_point("reset.before_stop");
  if (const auto running = instances::running_in(with_.data_dir); !running.empty()) {
    with_.log("containers are still running on this server: " + instances::names_of(running));
    const auto known = removed_.load();
    if (!known) return;
    auto notice = *known;
    notice.forced = true;
    removed_.publish(notice);
    warn_on_error(store_removed(with_.data_dir, notice),
                  "Failed to store the notice of this member's removal");
    return with_.log(*why_removed());
  }
  end_runtime();
  auto done = put_aside(with_.data_dir, aside::membership);
  if (done) done = begin_new(false);
  if (done) done = load_certificates();
  if (done) done = run_member();
  if (done) done = ensure_bootstrapped(false);
  if (!done) with_.stop_member(done.error());  // the next start goes on from here
  is_removed_ = false;
  removed_.exchange(nullptr);
  with_.log("this server is now empty and standalone; its old state is kept in " +
            kept_last(with_.data_dir));
}

}  // namespace muster::node
