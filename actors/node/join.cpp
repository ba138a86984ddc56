#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/codec/levels.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/threads/channel.hpp"
#include "storage/threads/tasks.hpp"
#include "storage/threads/waits.hpp"

namespace muster::node {

namespace {

constexpr auto join_time_max = std::chrono::seconds(30);
constexpr std::string_view join_route = "/internal/cluster/join";
constexpr const char* witness_needs_upgrade =
    "The cluster does not support witnesses yet: upgrade all its members first";

/// A token, or the member that has joined with it and asks again.
bool knows_token(const state_view& s, token_kind kind, const std::string& hash) {
  bool found = false;
  s.each(table::token, std::nullopt, [&](const object& o) {
    const auto& t = std::get<token>(o);
    found = t.kind == kind && t.secret_hash == hash;
    return !found;
  });
  if (kind == token_kind::join && !found)
    for (const auto& m : s.all<member>()) found = found || m.join_secret_hash == hash;
  return found;
}

/// The hash of the secret that a certificate has presented before; empty: none.
std::string claimed_hash(const state_view& s, const std::string& fingerprint,
                         const std::string& name) {
  std::string hash;
  for (const auto& m : s.all<member>())
    if (m.fingerprint == fingerprint) hash = m.join_secret_hash;
  // A member that was reset keeps its certificate, so its new token outranks its earlier join.
  for (const auto& t : s.all<token>()) {
    if (t.kind != token_kind::join || t.claimed_by != fingerprint) continue;
    hash = t.secret_hash;
    if (t.name == name) break;  // the server may also have claimed a token for another name
  }
  return hash;
}

}  // namespace

status node::expect_token(token_kind kind, const std::string& secret_hash) {
  if (knows_token(*local_view(), kind, secret_hash)) return ok();
  if (!strangers_.take()) return fail(errc::busy, "too many unknown tokens were tried; try again");
  auto state = read(freshness::strict);
  if (!state) return state.error();
  if (knows_token(*state->state, kind, secret_hash)) return ok();
  return fail(errc::forbidden, kind == token_kind::join
                                   ? "No matching cluster join operation found"
                                   : "No matching certificate add operation found");
}

// --- the cluster's side

result<std::string> node::authenticate_joiner(const codec::join_request& asked,
                                              const std::string& fingerprint) {
  if (!local_view()->only<cluster>())  // it joins itself: another member can be asked
    return fail(errc::unavailable, "Daemon is starting up");
  if (!is_clustered()) return fail(errc::bad_request, "This server is not clustered");
  if (fingerprint.empty()) return fail(errc::forbidden, "not authorized");
  std::string hash;
  if (!asked.secret.empty()) {
    hash = sha256_hex(asked.secret);
    if (auto known = expect_token(token_kind::join, hash); !known) return known.error();
  } else {  // the client has presented the token before, for this certificate
    hash = claimed_hash(*local_view(), fingerprint, asked.name);
    if (hash.empty()) {
      if (!strangers_.take())
        return fail(errc::busy, "too many unknown certificates were tried; try again");
      auto state = read(freshness::strict);
      if (!state) return state.error();
      hash = claimed_hash(*state->state, fingerprint, asked.name);
    }
    if (hash.empty()) return fail(errc::forbidden, "not authorized");
  }
  for (const auto& m : local_view()->all<member>())
    if (m.join_secret_hash == hash && m.fingerprint != fingerprint)
      return fail(errc::forbidden,
                  "No matching cluster join operation found: the token was used by the member \"" +
                      m.name + "\"; create a new token (muster token NAME)");
  return hash;
}

result<codec::join_accepted> node::accept_join(const codec::join_request& asked,
                                               const std::string& secret_hash, bool is_witness,
                                               const std::string& certificate,
                                               const std::string& fingerprint,
                                               const std::string& address) {
  join_member b;
  b.secret_hash = secret_hash;
  if (is_witness && local_view()->only<cluster>()->level < levels::sixth)
    return fail(errc::bad_request, witness_needs_upgrade);
  b.value.is_witness = is_witness;
  b.value.description = is_witness ? "Witness" : "";
  b.value.name = asked.name;
  b.value.address = asked.address;
  b.value.architecture = asked.architecture;
  b.value.certificate = certificate;
  b.value.fingerprint = fingerprint;
  b.config = asked.member_config;
  fault_point("accept.before_write");
  auto joined = write(b, {fingerprint, "tls", address}, "join " + asked.name,
                      clock::now() + limits::write_deadline);
  if (!joined) return joined.error();
  fault_point("accept.after_write");
  auto r = now();
  if (!r) return r.error();
  codec::join_accepted accepted;
  accepted.member = {joined->id.value};
  accepted.cluster_uuid = (*r)->who().cluster_uuid;
  accepted.epoch_counter = (*r)->who().epoch_counter;
  accepted.epoch_random = (*r)->who().epoch_random;
  const auto shown = shown_pair();
  accepted.certificate = shown.certificate;
  accepted.key = shown.key;
  for (const auto& m : (*r)->view()->all<member>())
    if (m.id() != accepted.member)
      accepted.peers.push_back({m.id(), m.name, m.address, m.fingerprint});
  const auto log = (*r)->board().raft;
  const auto rank = [&](const auto& p) {
    return std::pair(p.id != log.leader, !raft::is_voter(log.members, p.id));
  };
  // The joiner of a large cluster turns to the first ones.
  std::stable_sort(accepted.peers.begin(), accepted.peers.end(),
                   [&](const auto& one, const auto& other) { return rank(one) < rank(other); });
  return accepted;
}

status node::enable(const std::string& name, const requestor& who, const std::string& trace) {
  if (is_clustered()) return fail(errc::bad_request, "This server is already clustered");
  if (address().empty())
    return fail(errc::refused, "No cluster.https_address config is set on this member");
  if (auto good = check_reachable(); !good) return good;
  auto pair = tls::load_or_make(with_.data_dir, "cluster", name);
  if (!pair) return pair.error();
  auto done = write(enable_cluster{name, address(), pair->certificate}, who, trace,
                    clock::now() + limits::write_deadline);
  if (!done) return done.error();
  return load_certificates();
}

// --- the joiner's side

namespace {

/// The cluster does not remember tokens that are gone.
std::string why_unknown(const join_token& token, const std::string& said) {
  if (!said.ends_with("No matching cluster join operation found")) return {};
  const auto end = ms_of_rfc3339(token.expires_at).value_or(0);
  const bool has_expired = end != 0 && end < wall_ms();
  return has_expired ? "the token has expired: create a new token (muster token NAME)"
                     : "the token was replaced or revoked: create a new token (muster token NAME)";
}

/// The cluster has said no, or could never be asked so.
bool is_no(errc code) {
  return code == errc::refused || code == errc::bad_request || code == errc::forbidden;
}

}  // namespace

status node::join(const join_intent& intent) {
  const auto one_at_a_time = lock_membership();
  MUSTER_TRY(one_at_a_time);
  return join_alone(intent, false);
}

/// @param was_asked the cluster may have taken it in: only a no ends that
status node::check_empty() const {
  if (auto why = why_damaged()) return *std::move(why);
  if (is_clustered()) return fail(errc::bad_request, "This server is already clustered");
  if (const auto own = local_view();
      !own->all<instance>().empty() || !own->all<image>().empty() || !own->all<volume>().empty())
    return fail(errc::bad_request,
                "this server has instances, images or storage volumes of its own: a server that "
                "joins a cluster must be empty");
  return ok();
}

result<join_token> node::check_intent(const join_intent& intent) const {
  if (auto empty = check_empty(); !empty) return empty.error();
  auto token = decode_join_token(intent.token);
  if (!token) return token.error();
  if (token->server_name != intent.name)
    return fail(errc::bad_request, "The join token was made for a member named \"" +
                                       token->server_name + "\", not \"" + intent.name + "\"");
  if (intent.address.empty())
    return fail(errc::bad_request, "No server address provided for this member");
  if (auto good = check_reachable(); !good) return good.error();
  return token;
}

result<std::optional<std::string>> node::ask_join_requirements(const join_intent& intent) const {
  const auto token = check_intent(intent);
  if (!token) return token.error();
  auto answer = send_join_request("/internal/cluster/check", intent, *token);
  if (answer || answer.error().code != errc::unknown_outcome) return answer;
  return fail(errc::unavailable, "The cluster has not answered the check of the join: " +
                                     answer.error().detail + ". Nothing was changed: try again");
}

status node::join_alone(const join_intent& intent, bool was_asked) {
  const auto token = check_intent(intent);
  if (!token) return token.error();
  if (auto stored = store_intent(with_.data_dir, intent); !stored) return stored;
  fault_point("join.after_intent");
  auto asked = ask_to_join(intent, *token);
  if (!asked) {
    // Unknown: it may have been committed; the next start asks again and finds out.
    const auto code = asked.error().code;
    if (was_asked ? is_no(code) : code != errc::unknown_outcome) forget_intent(with_.data_dir);
    return asked;
  }
  auto accepted = load_accepted(with_.data_dir);
  MUSTER_ENSURE(accepted.has_value(), "the accepted join must have been stored");
  return take_over(*accepted);
}

namespace {

/// Members of a cluster, dialled one after the other without waiting for those that are silent.
class callers {
public:
  callers(const tls::pem_pair& own, const join_token& token)
      : own_(std::make_shared<const tls::pem_pair>(own)), token_(token) {}

  /// The next that answers. @errors of the last one, when there are no more
  result<std::shared_ptr<tls::stream>> next() {
    constexpr auto head_start = std::chrono::milliseconds(300);
    while (connected_.empty()) {
      if (begun_ < token_.addresses.size()) dial(token_.addresses[begun_++]);
      if (ended_ == begun_) return last_failure_;
      outcomes_->wait_until(clock::now() + head_start);
      for (auto& one : outcomes_->take()) {
        ++ended_;
        if (one)
          connected_.push_back(*std::move(one));
        else
          last_failure_ = one.error();
      }
    }
    auto stream = std::move(connected_.back());
    connected_.pop_back();
    return stream;
  }

private:
  using outcome_channel = storage::channel<result<std::shared_ptr<tls::stream>>>;

  /// The thread ends by its deadline, whether or not somebody still listens.
  void dial(const std::string& address) {
    storage::start_task("connection to " + address, [outcomes = outcomes_, own = own_, address,
                                                     fingerprint = token_.fingerprint] {
      tls::dial_options with;
      with.host_port = address;
      with.pinned_fingerprint = fingerprint;
      with.own = own.get();
      with.deadline = clock::now() + limits::dial_deadline;
      auto stream = tls::dial(with);
      if (!stream && stream.error().code == errc::forbidden)
        stream = fail(errc::forbidden,
                      "Certificate fingerprint mismatch between join token and cluster member");
      outcomes->push(std::move(stream));
    }).detach();
  }

  std::shared_ptr<const tls::pem_pair> own_;
  const join_token& token_;
  std::size_t begun_ = 0;
  std::size_t ended_ = 0;
  std::shared_ptr<outcome_channel> outcomes_ = std::make_shared<outcome_channel>();
  std::vector<std::shared_ptr<tls::stream>> connected_;
  failure last_failure_ = fail(errc::unavailable, "no member of the cluster could be reached");
};

}  // namespace

/// Returns the answer of the first member that answers, or nothing if that member lacks the route.
result<std::optional<std::string>> node::send_join_request(const char* route,
                                                           const join_intent& intent,
                                                           const join_token& token) const {
  const auto secret = token.secret == presented_before ? std::string{} : token.secret;
  codec::join_request request{intent.name, intent.address, machine(), secret, intent.config};
  std::optional<failure> busy;
  for (callers members(own_, token);;) {
    auto stream = members.next();
    if (!stream) return busy ? *busy : stream.error();
    const auto deadline = clock::now() + limits::write_deadline;
    tls::http_request ask;
    ask.method = "POST";
    ask.target = route;
    ask.headers["Content-Type"] = "application/octet-stream";
    ask.body = std::string(codec::encode(request).bytes());
    auto answer = tls::ask(**stream, ask, {deadline, 1u << 20, {}});
    if (!answer) return answer.error();
    if (answer->status == 404 && route != join_route) return std::optional<std::string>{};
    if (answer->status == 504)
      return fail(errc::unknown_outcome,
                  "the cluster does not know yet whether the join was committed");
    if (answer->status == 503) {
      busy = fail(errc::unavailable,
                  "the cluster cannot accept a new member now: " + error_text(answer->body));
      continue;
    }
    if (answer->status == 403) {
      const auto said = error_text(answer->body);
      if (const auto why = why_unknown(token, said); !why.empty()) with_.log(why);
      return fail(errc::forbidden,
                  "Failed to setup cluster trust: Failed to add server cert to cluster: " + said);
    }
    if (answer->status != 200)
      return fail(errc::refused, "Failed to join cluster: " + error_text(answer->body));
    return std::optional(std::move(answer->body));
  }
}

status node::ask_to_join(const join_intent& intent, const join_token& token) {
  // An earlier release would ignore a new field, and admit the witness as a server.
  const auto answer = send_join_request(
      intent.is_witness ? "/internal/cluster/witness" : join_route.data(), intent, token);
  if (!answer) return answer.error();
  if (!*answer) return fail(errc::refused, witness_needs_upgrade);
  auto accepted = codec::decode_join_accepted(**answer);
  if (!accepted) return accepted.error();
  fault_point("join.after_answer");
  return store_accepted(with_.data_dir, *accepted);
}

/// Stops the member that runs here and waits until its stores are closed.
void node::end_runtime() {
  auto old = runtime_.exchange(nullptr);
  if (!old) return;
  const auto remains = old->what_remains();
  old->stop();
  old.reset();
  // A worker may hold a view of the state until a storage program has reached its timeout.
  const auto deadline = clock::now() + std::chrono::minutes(3);
  ignore_error(storage::wait_until(deadline, "the member's stores to close",
                                   storage::every(std::chrono::milliseconds(5)),
                                   [&] { return remains.are_gone(); }),
               "opening a store that is still open fails with an error of its own");
}

status node::take_over(const codec::join_accepted& accepted) {
  fault_point("join.after_accepted");
  end_runtime();
  auto changed = adopt_accepted(with_.data_dir, accepted);
  fault_point("join.after_adopt");
  if (changed) changed = load_certificates();
  if (changed) changed = run_member();
  if (!changed) with_.stop_member(changed.error());  // the next start goes on from here
  fault_point("join.after_run");
  const auto deadline = clock::now() + join_time_max;
  while (clock::now() < deadline) {
    auto r = now();
    if (!r) return r.error();
    if ((*r)->view()->row<member>({}, {accepted.member.value})) {
      finish_join_if_applied();
      return ok();
    }
    storage::pause(std::chrono::milliseconds(20), "the leader to replicate the join");
  }
  return fail(errc::timed_out,
              "the join is committed, but the leader has not replicated it to this server yet; the "
              "join continues automatically");
}

void node::finish_join_if_applied() {
  auto r = now();
  if (!r || !load_accepted(with_.data_dir)) return;
  if ((*r)->view()->row<member>({}, {(*r)->who().member.value})) {
    fault_point("join.before_forget");
    forget_join(with_.data_dir);
  }
}

/// A crash came between asking and hearing the answer: ask again until the cluster says yes or no,
/// or somebody has this server join anew.
void node::resume_join() {
  const auto one_at_a_time = lock_membership();
  if (!one_at_a_time) return;  // the membership actor tries again
  if (load_intent(with_.data_dir) == interrupted_join_) {
    const auto joined = join_alone(*interrupted_join_, true);
    if (!joined && !is_no(joined.error().code) && !is_clustered()) return;
    with_.log(joined ? "the join was completed" : "the join failed: " + joined.error().detail);
  }
  has_interrupted_join_ = false;
}

}  // namespace muster::node
