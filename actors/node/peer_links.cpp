#include "actors/node/node.hpp"
#include "actors/node/removal/former_members.hpp"
#include "actors/node/snapshots/https_source.hpp"
#include "schemas/basic/limits.hpp"
#include "storage/threads/waits.hpp"

/// The connections of this server to other members.
namespace muster::node {

result<std::shared_ptr<tls::stream>> node::dial_member(const std::string& address,
                                                       const std::string& fingerprint,
                                                       clock::time_point deadline) const {
  tls::dial_options with;
  with.host_port = address;
  with.server_name = tls::member_name;
  with.pinned_fingerprint = fingerprint;
  with.own = &own_;
  with.deadline = deadline;
  auto stream = tls::dial(with);
  // Probe the idle connection: it may fail while the leader still reaches both members.
  if (stream) (*stream)->probe_while_silent();
  return stream;
}

result<tls::way> node::way_to(const member& to, clock::time_point deadline) const {
  const auto r = now();
  // Cached connections are keyed by the member's incarnation, which changes each time the member
  // starts. After the member loses power, a connection to its earlier process looks intact, but
  // must never be used again.
  auto run = r ? (*r)->peers().run_of(to.id()) : incarnation{};
  if (r && !run) run = recorded_run(*(*r)->view(), to.id());
  const auto who = to.address + " " + to.fingerprint + " " + std::to_string(run.value);
  const bool is_heard = r && (*r)->peers().reachable().contains(to.id());
  const auto facts = r ? (*r)->facts() : nullptr;
  const auto* noted = facts ? facts->find(to.id()) : nullptr;
  if (!is_heard && noted && noted->is_offline)
    return fail(errc::unavailable, "the member is offline");
  auto stream = is_heard ? kept_.take(who) : nullptr;
  if (stream) return tls::way(std::move(stream), kept_, who);
  auto fresh = dial_member(to.address, to.fingerprint, deadline);
  return fresh ? tls::way(*std::move(fresh), kept_, who) : result<tls::way>(fresh.error());
}

result<std::shared_ptr<tls::stream>> node::dial_link(const link::peer& to,
                                                     const link::dial_patience& timeouts) {
  // Wait until the local member has started. The first connection attempts begin slightly earlier,
  // and the identity claim that they send needs the cluster state.
  while (!now() && !timeouts.stop.stop_requested() && clock::now() < timeouts.reached_by)
    storage::pause(std::chrono::milliseconds(1), "this member to start");
  MUSTER_TRY(now());
  if (identity_.is_excluded())
    return fail(errc::unavailable, "this server is excluded from the cluster");
  tls::dial_options with;
  with.host_port = to.address;
  with.server_name = tls::member_name;
  with.pinned_fingerprint = to.fingerprint;
  with.own = &own_;
  with.deadline = timeouts.done_by;
  with.reached_by = timeouts.reached_by;
  with.stop = timeouts.stop;
  auto stream = tls::dial(with);
  MUSTER_TRY(stream);
  const std::stop_callback cut_off(timeouts.stop, [&] { (*stream)->shutdown(); });
  tls::http_request ask;
  ask.target = "/internal/link";
  ask.headers[claim_header] = identity_.claim_for(to.id);
  const auto up = tls::upgrade(**stream, ask, "muster-link", timeouts.done_by);
  if (up) return stream;
  if (up.error().code != errc::forbidden) return up.error();
  if (up.error().detail.starts_with("refused with 503"))
    return fail(errc::unavailable, up.error().detail);
  // `knock` sends this server's identity claim. The answer says whether this server was removed or
  // excluded from the cluster.
  if (knock(to) != 409) note_refusal(to);
  return up.error();
}

link::links_settings node::link_settings() {
  link::links_settings links;
  links.dial = [this](const link::peer& to, const link::dial_patience& timeouts) {
    return dial_link(to, timeouts);
  };
  links.on_other_epoch = [this](const link::peer& of, const codec::hello& own,
                                const codec::hello& theirs) { note_epoch(of, own, theirs); };
  links.knock = [this](const link::peer& to) {
    if (!identity_.is_excluded() && knock(to) == 403) note_refusal(to);
  };
  return links;
}

/// Logs, once per member, that the member `of` is in a different epoch. That means that the cluster
/// was recovered, and that either `of` or this member was left out.
void node::note_epoch(const link::peer& of, const codec::hello& own, const codec::hello& theirs) {
  if (theirs.epoch_counter < own.epoch_counter) note_former_contact(*this, of.id);
  if (other_epochs_.update(of.id, [](bool& is_logged) { return std::exchange(is_logged, true); }))
    return;
  if (theirs.epoch_counter > own.epoch_counter) {
    is_superseded_ = true;
    warn_on_error(store_superseded(with_.data_dir, own.epoch_counter),
                  "Failed to record that the cluster was recovered without this member");
    with_.on_standing_changed();
    return with_.log(barred()->detail);
  }
  if (theirs.epoch_counter < own.epoch_counter)
    return with_.log(of.name +
                     " is refused: it has not taken part in the recovery of the cluster. "
                     "On it: `muster reset`; then `muster token " +
                     of.name + " --replace` on this member, and let it join again");
  with_.log("the cluster was recovered twice: here, on " + name() + ", and on " + of.name +
            ". The two clusters stay separate. Keep one of them, run `muster reset` on the other "
            "and let it join again");
}

bool node::shows_known_certificate() const {
  const auto known = local_view()->row<member>({}, {self().value});
  return !known || known->fingerprint == *tls::fingerprint_of(own_.certificate);
}

/// Logs, once per member, that the member `by` keeps refusing this server. The first refusals are
/// normal, because a new member is not known everywhere yet.
void node::note_refusal(const link::peer& by) {
  if (is_removed_) return;
  if (refused_by_.update(by.id, [](int& count) { return ++count; }) != limits::refusals_unsaid)
    return;
  if (!shows_known_certificate())
    return with_.log(by.name + " rejects this member: server.crt in " + with_.data_dir +
                     " is not the certificate that the cluster knows. Restore the old server.crt "
                     "and server.key, and restart this member");
  if (leader())
    return with_.log(by.name + " rejects this member, which the leader accepts. The server " +
                     by.name + " may have been reset");
  with_.log(by.name +
            " rejects this member: if this member was replaced, run `muster reset --data-dir " +
            with_.data_dir + " --yes` and let it join again with a new token");
}

status node::accept_link(const std::string& fingerprint, std::shared_ptr<tls::stream> stream) {
  const auto who = find_trusted(fingerprint);
  if (!who || !who->member) return fail(errc::forbidden, "not a member of this cluster");
  auto r = now();
  MUSTER_TRY(r);
  return (*r)->peers().accept(who->member, std::move(stream));
}

status node::fetch_snapshot(const link::peer& leader, log_index offered,
                            const std::stop_token& stop) const {
  const auto dial = [this, leader] {
    return dial_member(leader.address, leader.fingerprint, clock::now() + limits::dial_deadline);
  };
  const auto log = [&](const std::string& text) { with_.log(leader.name + ": " + text); };
  auto done =
      snapshots::fetch(snapshots::https_source(dial, stop), with_.data_dir, offered, stop, log);
  log(done ? "the Raft snapshot was received"
           : "Failed to fetch the Raft snapshot: " + done.error().detail);
  return done;
}

member_id node::leader() const {
  const auto running = now();
  return running ? (*running)->board().raft.leader : member_id{};
}

result<std::vector<member_id>> node::voters() const {
  const auto running = now();
  MUSTER_TRY(running);
  return (*running)->board().raft.members.voters;
}

}  // namespace muster::node
