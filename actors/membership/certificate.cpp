#include "actors/membership/calls.hpp"
#include "actors/membership/membership.hpp"
#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/threads/waits.hpp"

#include <span>

namespace muster::membership {

namespace {

const rpc::call_options briefly{limits::dial_deadline};

void drop_staged(const node::node& server, const rpc::client& peers, std::span<const member> on) {
  for (const auto& m : on)
    ignore_error(peers.call({}, m, calls::drop_staged_certificate{}, briefly),
                 "a staged certificate that is left behind has no effect");
  server.drop_staged_certificate();
}

status stage_everywhere(const node::node& server, const rpc::client& peers,
                        const tls::pem_pair& next, const std::vector<member>& others) {
  MUSTER_TRY(server.stage_certificate(next));
  for (std::size_t i = 0; i < others.size(); ++i) {
    const auto staged = peers.call({}, others[i], calls::stage_certificate{next}, briefly);
    if (staged) continue;
    drop_staged(server, peers, std::span(others).first(i + 1));
    return fail(errc::unavailable, "Failed to update cluster certificate on member \"" +
                                       others[i].name + "\": " + staged.error().detail +
                                       "; nothing was changed");
  }
  return ok();
}

/// Commits the certificate, together with the secrets of all tokens, sealed with the new key.
status commit_certificate(node::node& server, const rpc::caller& by, const tls::pem_pair& next) {
  constexpr int attempts_max = 5;
  const auto old_key = server.shown_pair().key;
  for (int attempt = 1;; ++attempt) {
    auto state = server.read(node::freshness::strict);
    MUSTER_TRY(state);
    set_cluster_certificate command;
    command.certificate = next.certificate;
    command.fingerprint = *tls::fingerprint_of(next.certificate);
    command.expected = state->state->only<cluster>().value_or(cluster{}).head.modified;
    for (const auto& t : state->state->all<token>()) {
      auto secret = node::unseal(t.sealed_secret, old_key);
      command.sealed[t.uuid] = secret ? node::seal(*secret, next.key) : std::string{};
    }
    state->state.reset();
    fault_point("certificate.before_write");
    auto done =
        server.write(std::move(command), by.who, by.trace, by.deadline_for(limits::write_deadline));
    if (done) return ok();
    if (done.error().code != errc::changed || attempt == attempts_max) return done.error();
  }
}

/// Waits until this member and the others present the certificate.
void await_activation(const node::node& server, const rpc::client& peers, const tls::pem_pair& next,
                      const std::vector<member>& others) {
  const auto deadline = rpc::clock::now() + limits::seen_deadline;
  const auto wait_while = [&](const std::function<bool()>& is_old) {
    ignore_error(
        storage::wait_until(deadline, "the members to present the new certificate",
                            storage::every(std::chrono::milliseconds(5)), std::not_fn(is_old)),
        "a slow member fetches the certificate by itself");
  };
  wait_while([&] { return server.shown_pair().certificate != next.certificate; });
  for (const auto& m : others)
    wait_while([&] {
      const auto shown = peers.call({}, m, calls::get_certificate{}, briefly);
      return !shown || shown->certificate != next.certificate;
    });
}

}  // namespace

status replace_certificate(node::node& server, const rpc::client& peers, const rpc::caller& by,
                           const tls::pem_pair& next) {
  const auto one_at_a_time = server.lock_membership();
  MUSTER_TRY(one_at_a_time);
  MUSTER_TRY(server.wait_readable());
  const auto current = server.shown_pair();
  if (next.certificate == current.certificate) return ok();
  const auto online = server.online();
  std::vector<member> others;
  std::vector<member> offline;
  for (auto& m : server.local_view()->all<member>())
    if (m.id() != server.self())
      (online.contains(m.id()) ? others : offline).push_back(std::move(m));
  const auto warning = [](const member& m, const std::string& text) {
    return raise_warning{warning_type::certificate_missed, m.id(), {}, text, severity::low};
  };
  if (!offline.empty() && !tls::is_pair({next.certificate, current.key})) {
    const auto why = "Cannot update cluster certificate with a new private key while member \"" +
                     offline.front().name + "\" is offline";
    ignore_error(server.write(warning(offline.front(), why), by.who, by.trace,
                              by.deadline_for(limits::write_deadline)),
                 "the caller gets the same text as an error");
    return fail(errc::unavailable, why);
  }
  MUSTER_TRY(stage_everywhere(server, peers, next, others));
  fault_point("certificate.after_prepare");
  auto done = commit_certificate(server, by, next);
  if (!done && done.error().code != errc::unknown_outcome) drop_staged(server, peers, others);
  fault_point("certificate.after_write");
  MUSTER_TRY(done);
  await_activation(server, peers, next, others);
  for (const auto& m : offline)
    server.begin_write(warning(m, "the member is offline"), by.who, by.trace,
                       by.deadline_for(limits::write_deadline), [](const result<outcome>&) {});
  return done;
}

std::optional<std::string> missing_certificate(const node::node& server) {
  const auto c = server.local_view()->only<cluster>();
  if (!c || !c->enabled || c->certificate.empty() ||
      c->certificate == server.shown_pair().certificate)
    return std::nullopt;
  return c->certificate;
}

void fetch_certificate(node::node& server, const rpc::client& peers, const std::stop_token& stop) {
  for (const auto& m : server.local_view()->all<member>()) {
    if (stop.stop_requested() || m.id() == server.self()) continue;
    const auto pair = peers.call({}, m, calls::get_certificate{}, briefly);
    if (pair && missing_certificate(server) == pair->certificate && tls::is_pair(*pair))
      return server.show_certificate(*pair);
  }
}

void notify_removed(const node::node& server, const rpc::client& peers, const member& removed) {
  if (const auto notice = server.notice_for(removed.fingerprint, removed.id()))
    ignore_error(
        peers.call({}, removed, calls::notify_removal{notice->text, notice->forced}, briefly),
        "the member learns of its removal when it next contacts the cluster");
}

void add_call_handlers(rpc::handlers& to, node::node& server) {
  // These calls handle the private key, so the unix socket may not make them.
  const auto check_member = [&server](const rpc::incoming& from) -> status {
    const auto who = server.find_trusted(from.fingerprint);
    return who && who->member ? ok() : fail(errc::forbidden, "not authorized");
  };
  to.on<calls::get_certificate>([=, &server](const rpc::incoming& from, const auto&) {
    const auto may = check_member(from);
    return may ? result<tls::pem_pair>(server.shown_pair()) : may.error();
  });
  to.on<calls::stage_certificate>([=, &server](const rpc::incoming& from, const auto& r) -> status {
    MUSTER_TRY(check_member(from));
    if (tls::is_pair(r.pair)) return server.stage_certificate(r.pair);
    return fail(errc::bad_request, "The private key does not belong to the certificate");
  });
  to.on<calls::drop_staged_certificate>([=, &server](const rpc::incoming& from, const auto&) {
    auto may = check_member(from);
    if (may) server.drop_staged_certificate();
    return may;
  });
  to.on<calls::notify_removal>([&server](const rpc::incoming&, const auto& r) -> status {
    if (!server.is_clustered()) return fail(errc::bad_request, "Server is not clustered");
    server.learn_removal({r.text, r.is_forced});
    return ok();
  });
}

}  // namespace muster::membership
