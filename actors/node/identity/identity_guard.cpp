#include "actors/node/identity/identity_guard.hpp"

#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/data_layout.hpp"

namespace muster::node {

namespace {

/// The timeout for asking which server answers at a member's recorded address. It is half of the
/// time for which a server that claims to be that member waits for the decision.
constexpr auto occupant_probe_timeout = std::chrono::milliseconds(limits::dial_deadline) / 2;

constexpr auto identity_warning_renewed_every = std::chrono::seconds(60);
constexpr auto identity_warning_retried_after = std::chrono::seconds(1);
constexpr std::uint64_t identity_warning_lasts_ms = 150'000;

constexpr const char* outdated_disk_reason =
    "its disk is an outdated copy: the member has run since the copy was made";

std::string duplicate_server_reason(const std::string& recorded) {
  return "another server with the same identity is running at " + recorded;
}

}  // namespace

bool is_dialable(const std::string& address) {
  const auto host = tls::split_address(address).first;
  return address.size() <= limits::address_bytes_max && !host.empty() && host != "0.0.0.0" &&
         host != "::";
}

incarnation recorded_run(const state_view& view, member_id of) {
  return view.row<proposer>({}, {of.value}).value_or(proposer{}).current;
}

result<storage::identity> identity_guard::begin_run() {
  auto who = storage::load_identity(server_.data_dir() + paths::identity);
  auto history = who ? load_run_history(server_.data_dir(), *who) : who.error();
  MUSTER_TRY(history);
  add_run(*history, random_number());
  MUSTER_TRY(store_run_history(server_.data_dir(), *history));
  who->started = history->runs.back();
  const auto reason = std::exchange(history->exclusion, {});
  {
    const std::lock_guard guard(lock_);
    who_ = *who;
    history_ = *std::move(history);
    is_excluded_ = false;
    *is_run_recorded_ = false;
  }
  if (!reason.empty()) exclude(reason);
  return who;
}

// --- checks of this server's own identity

std::optional<failure> identity_guard::exclusion() const {
  if (!is_excluded_) return std::nullopt;
  const auto name = server_.name();
  const std::lock_guard guard(lock_);
  const bool is_ahead = history_.exclusion == leader_set_back_reason;
  const std::string alternative =
      is_ahead ? "To continue from this server's later records, stop musterd on all members, run "
                 "`muster recover` here, and let the others join again."
               : "If this server is an unwanted copy, turn it off.";
  return fail(errc::unavailable,
              "This server cannot act as cluster member " + in_quotes(name) + ", because " +
                  history_.exclusion + ". It neither votes nor starts instances. " + alternative +
                  " Otherwise stop it, run `muster reset --data-dir " + server_.data_dir() +
                  " --yes`, and let it join again (`muster token " + name +
                  " --replace` on another member)" +
                  (is_ahead ? ". Then run `incus admin recover` here"
                            : ". If the other members have no quorum, first run `muster recover` "
                              "on the one with the newest log"));
}

void identity_guard::exclude(const std::string& reason) {
  const std::lock_guard guard(lock_);
  if (is_excluded_) return;
  history_.exclusion = reason.substr(0, reason.find('\n'));
  is_excluded_ = true;
  is_exclusion_stored_ = false;
  on_excluded_();
}

bool identity_guard::report_exclusion(const std::stop_token& stop) {
  std::unique_lock guard(lock_);
  const auto history = history_;
  const auto self = who_.member;
  const bool is_new = !std::exchange(is_exclusion_stored_, true);
  guard.unlock();
  if (is_new) {
    if (auto stored = store_run_history(server_.data_dir(), history); !stored)
      log_line(log_part::server, log_level::error,
               "Failed to store that this server is excluded: " + stored.error().detail);
    if (const auto r = server_.now()) (*r)->peers().set_peers({});
    if (const auto why = exclusion()) log_line(log_part::server, log_level::error, why->detail);
  }
  return std::ranges::any_of(server_.local_view()->all<member>(), [&](const member& m) {
    return !stop.stop_requested() && m.id() != self && request_(m) == 409;
  });
}

void identity_guard::check_run(incarnation recorded) {
  {
    const std::lock_guard guard(lock_);
    if (history_.contains_or_predates(recorded)) return;
  }
  exclude(outdated_disk_reason);
}

void identity_guard::check_recorded_run(const state_view& view) {
  std::unique_lock guard(lock_);
  const auto self = who_.member;
  guard.unlock();
  check_run(recorded_run(view, self));
}

void identity_guard::check_recorded_run(const row_changes& changes) {
  std::unique_lock guard(lock_);
  const auto own = changes.rows.find({table::proposer, {}, {who_.member.value}});
  guard.unlock();
  if (own != changes.rows.end() && own->second) check_run(std::get<proposer>(*own->second).current);
}

status identity_guard::check_recorded_address(const state_view& view) {
  std::unique_lock guard(lock_);
  const auto own = view.row<member>({}, {who_.member.value});
  const auto run = who_.started;
  guard.unlock();
  const auto address = server_.address();
  // A server without other members may be cloned: the clone is a server of its own.
  if (!own || address.empty() || own->address == address || view.all<member>().size() < 2)
    return ok();
  const auto recorded = recorded_address(*own);
  if (recorded == address) return ok();
  const auto occupant = occupant_of_address(*own, recorded);
  if (occupant.found == address_occupant::kind::nobody) return ok();
  if (occupant.found == address_occupant::kind::unknown || address != server_.address())
    return fail(errc::busy, "a server at " + recorded + " accepts connections but does not answer");
  if (occupant.run == run && occupant.address == address) return ok();
  exclude(duplicate_server_reason(recorded));
  return fail(errc::conflict, duplicate_server_reason(recorded));
}

/// Has the cluster record the incarnation, the number that identifies this run of musterd. Any
/// write to the cluster state does that. The write used here also resolves the warning that this
/// member's disk is an outdated copy.
void identity_guard::record_run() const {
  if (is_run_recorded_->exchange(true)) return;
  const auto r = server_.now();
  // A cluster of one member records nothing now. The incarnation is recorded when a second member
  // joins.
  if (!r || (*r)->facts()->members.size() < 2) return;
  server_.begin_write(settle_warning{warning_type::disk_outdated, (*r)->who().member, {}}, {},
                      "start", clock::now() + limits::write_deadline,
                      [is_recorded = is_run_recorded_](const result<outcome>& done) {
                        if (!done) *is_recorded = false;  // the next read tries again
                      });
}

std::string identity_guard::claim_for(member_id receiver) const {
  const auto run = recorded_run(*server_.local_view(), receiver);
  const auto address = server_.address();
  const std::lock_guard guard(lock_);
  return to_header({who_.member, who_.epoch_random, address, history_, receiver, run});
}

result<tls::http_response> identity_guard::request_with_claim(tls::stream& on, member_id receiver,
                                                              tls::http_request request,
                                                              const tls::http_options& options) {
  const auto claimed = server_.address();
  request.headers[claim_header] = claim_for(receiver);
  auto answer = tls::ask(on, request, options);
  // Ignore a rejection if this server's address changed during the request: the receiver may have
  // mistaken this server for a copy of itself.
  if (answer && answer->headers.contains(excluded_header) && claimed == server_.address())
    exclude(answer->body);
  return answer;
}

status identity_guard::announce_address_to(const member& other) {
  const auto dialled_by = clock::now() + limits::dial_deadline;
  auto stream = server_.dial_member(recorded_address(other), other.fingerprint, dialled_by);
  MUSTER_TRY(stream);
  tls::http_request request;
  request.method = "POST";
  request.target = "/internal/cluster/address";
  request.body = server_.address();
  const auto answer = request_with_claim(**stream, other.id(), request,
                                         {dialled_by + limits::write_deadline, 4096, {}});
  MUSTER_TRY(answer);
  return answer->status == 200
             ? ok()
             : fail(answer->status == 409 ? errc::conflict : errc::unavailable, answer->body);
}

// --- checks of other servers' claims

std::string identity_guard::recorded_address(const member& m) const {
  return address_of(m, load_edited(server_.data_dir()));
}

identity_guard::address_occupant identity_guard::occupant_of_address(const member& m,
                                                                     const std::string& at) const {
  using kind = address_occupant::kind;
  const auto deadline = clock::now() + occupant_probe_timeout;
  const auto stream = server_.dial_member(at, m.fingerprint, deadline);
  if (!stream) return {stream.error().code == errc::timed_out ? kind::unknown : kind::nobody};
  tls::http_request ask;
  ask.target = "/internal/status";
  const auto answer = tls::ask(**stream, ask, {deadline, limits::answer_bytes_max, {}});
  // Status 403 means that the server at that address was reset and is no longer a member.
  if (answer && answer->status == 403) return {kind::nobody};
  if (!answer || answer->status != 200) return {kind::unknown};
  const auto field = [&](const std::string& name) {
    return json_at(answer->body, "metadata." + name).value_or("");
  };
  if (!field("excluded").empty()) return {kind::nobody};
  return {kind::server, {units::number(field("incarnation")).value_or(0)}, field("address")};
}

status identity_guard::admit(member_id who, const std::string& header,
                             const std::string& new_address) {
  const auto r = server_.now();
  MUSTER_TRY(r);
  const auto view = (*r)->view();
  const auto m = view->row<member>({}, {who.value});
  const auto claim = parse_claim(header);
  // A claim from another epoch is not checked here (a recovery of the cluster begins a new epoch).
  // The link's handshake refuses such a server later, with an explanation.
  const bool is_comparable =
      claim && claim->member == who && claim->epoch == (*r)->who().epoch_random;
  if (is_comparable && claim->receiver == (*r)->who().member) check_run(claim->receiver_run);
  if (auto why = exclusion()) return *std::move(why);
  if (!m) return ok();  // the sender is joining or leaving the cluster
  if (is_comparable)
    return check_claim(*m, *claim, recorded_run(*view, who), (*r)->peers().run_of(who));
  if (claim || new_address.empty() || new_address == m->address) return ok();
  // The sender sent no claim, so it runs an older release. If a server with a newer release answers
  // at the member's recorded address, the two must be different servers.
  const auto recorded = recorded_address(*m);
  if (!occupant_of_address(*m, recorded).run) return ok();
  return reject(*m, warning_type::identity_duplicated,
                duplicate_server_reason(recorded) + ", and this one is at " + new_address);
}

/// Checks that an identity claim comes from the member `m`, and not from a duplicate or an outdated
/// copy of that member's disk.
/// @param linked the incarnation (run number) of the server that is currently connected to this
/// server as that member; 0 if there is none
status identity_guard::check_claim(const member& m, const member_claim& claim, incarnation recorded,
                                   incarnation linked) {
  using kind = address_occupant::kind;
  const auto run = claim.history.runs.back();
  const auto at = recorded_address(m);
  const bool is_elsewhere =
      !claim.address.empty() && claim.address != at && claim.address != m.address;
  const bool has_other_session = linked && linked != run;
  const auto occupant =
      is_elsewhere || has_other_session ? occupant_of_address(m, at) : address_occupant{};
  const bool is_occupant = occupant.run == run && occupant.address == claim.address;
  if (occupant.found == kind::server && !is_occupant)
    return reject(m, warning_type::identity_duplicated,
                  duplicate_server_reason(at) + ", and this one is at " + claim.address);
  if (claim.history.exclusion == leader_set_back_reason)
    return reject(m, warning_type::records_set_back, leader_set_back_reason);
  if (!claim.history.exclusion.empty() || !claim.history.contains_or_predates(recorded))
    return is_elsewhere
               ? reject(m, warning_type::identity_duplicated,
                        std::string(outdated_disk_reason) + ". The member is recorded at " + at +
                            ", and this server is at " + claim.address)
               : reject(m, warning_type::disk_outdated, outdated_disk_reason);
  if (!is_occupant && (occupant.found == kind::unknown || has_other_session))
    return fail(errc::busy, "Cluster member " + in_quotes(m.name) + " may still be running at " +
                                at + "; try again");
  if (is_elsewhere && occupant.found == kind::nobody) correct_address(m, claim.address);
  return ok();
}

/// Stores the address `claimed` as the member's address in the cluster state. A clone of the member
/// may have stored the clone's address while the real member was cut off. The real member cannot
/// find that out, because the other members connect to the clone.
void identity_guard::correct_address(const member& m, const std::string& claimed) const {
  if (!is_dialable(claimed)) return;
  server_.begin_write(relocate_member{m.id(), claimed}, {m.name, "cluster", claimed}, "address",
                      clock::now() + limits::write_deadline,
                      [](const result<outcome>&) {});  // the next claim retries a failed write
}

failure identity_guard::reject(const member& m, const char* type, const std::string& reason) {
  const bool is_open = state::is_raised(*server_.local_view(), type, m.id(), {});
  const auto now = clock::now();
  {
    const std::lock_guard guard(lock_);
    const auto [at, is_first] = warned_at_.try_emplace({m.id(), type}, now);
    const auto pause = is_open ? identity_warning_renewed_every : identity_warning_retried_after;
    if (!is_first && now - at->second < pause) return fail(errc::conflict, reason);
    at->second = now;
  }
  const auto message =
      "a server was refused as this member, because " + reason +
      ". It neither votes nor starts instances; `muster status` on it says what to do";
  server_.begin_write(raise_warning{type, m.id(), {}, message, severity::high}, {}, "identity",
                      now + limits::write_deadline,
                      [name = m.name, message](const result<outcome>& done) {
                        // Log only if the warning could not be stored. Otherwise the event of the
                        // new warning is logged.
                        if (!done)
                          log_line(log_part::server, log_level::error,
                                   "Cluster member " + in_quotes(name) + ": " + message);
                      });
  return fail(errc::conflict, reason);
}

void identity_guard::resolve_old_warnings(const state_view& view) const {
  for (const auto& w : view.referring<warning>(by_subject({})))
    if ((w.type == warning_type::identity_duplicated || w.type == warning_type::disk_outdated ||
         w.type == warning_type::records_set_back) &&
        w.status != warning_status::resolved &&
        w.last_seen_ms + identity_warning_lasts_ms < wall_ms())
      server_.begin_write(settle_warning{w.type, w.location, {}}, {}, "identity",
                          clock::now() + limits::write_deadline,
                          [](const result<outcome>&) {});  // a failure is retried in a minute
}

}  // namespace muster::node
