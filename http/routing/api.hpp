#pragma once
#include "actors/images/fetcher.hpp"
#include "actors/link/pump.hpp"
#include "actors/rpc/handlers.hpp"
#include "actors/state/restrictions/grants.hpp"
#include "actors/workflows/context.hpp"
#include "http/message/envelope.hpp"
#include "http/routing/endpoints.hpp"
#include "http/routing/router.hpp"
#include "http/routing/services.hpp"
#include "http/routing/storage_requests.hpp"
#include "http/routing/stream_sessions.hpp"
#include "http/server/front.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/threads/shared_map.hpp"

#include <algorithm>
#include <functional>
#include <memory>
#include <mutex>
#include <set>

namespace muster::workflows {
class exec_sessions;
}

namespace muster::node {
struct trusted;
}

namespace muster::http {

class client_authority;
class file_sessions;
class incoming_parcels;
class oidc_logins;
class oidc_sessions;
class operation_waits;
class placement_scripts;
class push_secrets;
class scripted_authorization;

/// What a caller may do.
enum class access : unsigned char { none, metrics, restricted, full, member };

/// Who asks, as this member knows it.
struct caller {
  access may = access::none;
  std::vector<std::string> projects;  ///< restricted: where it has the role that the request needs
  bool is_confined = false;  ///< its certificate is restricted to `projects`, whatever its type
  requestor who{};           ///< the principal that its commands carry
  std::shared_ptr<const state::role_set>
      roles{};                      ///< of an OIDC user, or a certificate with a grant
  std::string token_error{};        ///< why its bearer token is invalid
  std::string provider_error{};     ///< why the OIDC provider could not be asked about its token
  bool needs_provider = false;      ///< only the OIDC provider can tell whether its token is valid
  std::string claims{};             ///< of its OIDC token, as JSON
  std::string denial{};             ///< why a route, the scriptlet or the CA refuses the client
  std::string_view client_class{};  ///< as in authorization.client.*; empty if no route applies
  bool is_scripted = false;         ///< the authorization scriptlet decides about each request

  [[nodiscard]] bool sees(const std::string& project) const {
    return may == access::full || may == access::member ||
           std::ranges::count(projects, project) + std::ranges::count(projects, every_project) != 0;
  }
  /// Of URLs, those of projects that it sees.
  [[nodiscard]] std::vector<std::string> seen_of(std::vector<std::string> urls) const;
};

/// The /1.0 API: what its resources (http/resources/) share. Thread-safe after start.
class api {
public:
  explicit api(services with);
  ~api();

  /// Filled by the resources before the first request.
  router& routes() { return routes_; }

  /// The handlers for other members' calls. Filled before the first request, like the routes.
  rpc::handlers& calls() { return calls_; }
  /// Registers a call whose handler makes the HTTP response itself, in order to stream the reply.
  template <class Request>
  void add_streamed_call(std::function<response(const request&, const Request&)> serve) {
    streamed_calls_[rpc::message<Request>::name()] = [serve](const request& r,
                                                             std::string_view body) {
      const auto what = rpc::message<Request>::decode(body);
      return what ? serve(r, *what) : error(400, what.error().detail);
    };
  }
  /// Serves another member's call, which the request carries.
  /// @param render turns the encoded reply into the response
  response serve_call(const request& r, const rpc::encoded_call& call,
                      const std::function<response(result<std::string>)>& render);
  [[nodiscard]] const rpc::member_client& peers() const { return with_.peers; }

  response handle(request& r);
  /// What is answered on the head alone, before a body is read.
  [[nodiscard]] admission admit(request& r) const;
  /// Nobody that is trusted.
  [[nodiscard]] bool is_stranger(const peer_info& peer) const;
  /// Returns the connection shares of a restricted client: one for each of its projects.
  [[nodiscard]] std::vector<connection_share> shares_of(const peer_info& peer) const;
  /// Returns the connection shares of an OIDC user with a role; nothing for other clients.
  [[nodiscard]] std::optional<std::vector<connection_share>> shares_by_token(
      const request& r) const;
  /// Returns the name by which the streams of the request's client are cut off.
  static std::string session_of(const request& r);
  /// Returns the sessions of the clients that may have lost rights since the last call.
  std::vector<std::string> take_revoked_sessions();
  /// Like `begun`, for a migration between servers. Its secrets need no other credentials, so the
  /// migration is cancelled when its client loses rights.
  response begun_migration(const request& r, const result<node::operation>& o);
  void cancel_revoked_migrations();
  oidc_logins& logins() { return *logins_; }
  [[nodiscard]] const client_authority& authority() const { return *authority_; }
  scripted_authorization& authorization() { return *authorization_; }
  /// Ends what is passed on to other members for this certificate.
  void cut_off(const std::string& fingerprint) { splices_.cut_off(fingerprint); }
  /// The tokens of the cluster as operations of this member: those that came and went.
  void follow_tokens();
  /// What another member tells of an operation of its own.
  void hear_operation_end(const std::string& uuid);
  upgrade_answer on_upgrade(const std::string& protocol, request& r);
  static bool is_upload(const request& r);

  // Shared by the resource files.
  using state_handler = std::function<response(const request&, const captures&, const state_view&)>;
  /// A read: after a read index, or the local replica marked stale.
  handler reading(state_handler h);
  /// Whether the handler of a request never blocks.
  [[nodiscard]] bool is_quick(request& r) const;
  /// Returns the caller that the request was admitted as.
  [[nodiscard]] static caller caller_of(const request& r);
  [[nodiscard]] static access access_of(const request& r) { return caller_of(r).may; }
  static requestor requestor_of(const request& r);
  /// For whom it has work done.
  [[nodiscard]] workflows::caller for_whom(const request& r) const;
  /// What has the work done.
  [[nodiscard]] const workflows::context& work() const { return with_.work; }
  /// A member asks, or speaks for a client.
  [[nodiscard]] bool is_of_member(const request& r) const;
  /// Whether the same client asks, from whatever address.
  static bool is_of_same(const requestor& who, const request& r);
  /// Name in `?project=`, or the default one.
  static std::string project_asked(const request& r);
  /// The project of `?project=`; none if it does not exist. Objects of features a project does not
  /// have lie in the default one.
  static project_id project_of(const state_view& s, const request& r, std::string_view feature);
  result<outcome> submit(const request& r, command_body body) {
    return work().submit({requestor_of(r), r.trace}, std::move(body));
  }
  /// Empty sync answer or the error; comes later.
  response submitted(const request& r, command_body body);
  /// What a change comes to against one state: an answer at once, or a command and its answer.
  struct change {
    std::optional<response> answer;
    std::optional<command_body> body;
    response done;

    change(response r) : answer(std::move(r)) {}  // NOLINT: handlers return either
    change(command_body b, response d) : body(std::move(b)), done(std::move(d)) {}
  };
  using changer = std::function<change(const request&, const state_view&)>;
  /// Tries on the local replica first: a command that says what it expects to find is refused by
  /// apply if that was not so, and nothing is answered from a state that may be old. Then, once
  /// more after a read index. Comes later. @param trusts_local false: the command does not say what
  /// it expects, so the read index comes first.
  response changing(const request& r, changer how, bool trusts_local = true);
  /// The same from a slow route, for what decides who may what: every member that is online has it
  /// when it is answered. Blocks.
  response change_everywhere(const request& r, const changer& how);
  /// The usual answer about a task of this member.
  static response begun(const result<node::operation>& o);
  response start_operation(node::operation what,
                           std::function<status(node::operations::handle&)> work,
                           std::function<void()> on_cancel = {});
  /// Passes the request on to a member and its answer back.
  response forward(const request& r, const member& to,
                   clock::duration within = limits::forward_deadline);
  /// The same about an operation that runs there.
  response ask_of_operation(const request& r, const member& where);
  /// This member leaves its cluster, if it is empty.
  response leave_cluster(const request& r);
  /// A new operation of this member.
  node::operation new_operation(std::string description, std::string project = {}) {
    return work().new_operation(std::move(description), std::move(project));
  }
  node::node& server() { return node_; }
  images::fetcher& images() { return work().images(); }
  [[nodiscard]] const usage::recorder& usage_recorder() const { return with_.usage_recorder; }
  listeners& addresses() { return with_.addresses; }
  status shut_down() { return with_.shut_down(); }
  /// Emits the lifecycle event of a request that changes no record.
  void tell(const request& r, const char* action, std::string source, string_map context = {});
  /// @param level info, warning or error
  void log(const std::string& level, const std::string& line) { work().log(level, line); }
  [[nodiscard]] bool is_ready() const { return with_.is_ready(); }
  const instances::instance_drivers& drivers() { return work().drivers(); }
  workflows::exec_sessions& execs() { return *execs_; }
  stream_sessions& streams() { return streams_; }
  push_secrets& image_pushes() { return *image_pushes_; }
  storage_requests& pool_requests() { return storage_requests_; }
  file_sessions& files() { return *files_; }
  incoming_parcels& parcels() { return *parcels_; }
  /// Speaks SFTP to the files of an instance, wherever it lives. @param rights of whoever asks, or
  /// of this member, which has looked at theirs.
  result<std::shared_ptr<tls::stream>> dial_files(const request& r, const state_view& s,
                                                  const instance& i, access rights);
  /// What nobody has used for a while is closed, or goes.
  void keep_house();
  /// Listeners of this member hear at once whom it can reach no more, or again.
  void tell_of_links();
  placement_scripts& scripts() { return *scripts_; }
  void set_scripts(std::shared_ptr<placement_scripts> scripts) { scripts_ = std::move(scripts); }
  [[nodiscard]] bool update_images() const { return with_.update_images(); }
  operation_waits& waits() { return *waits_; }
  /// Has this member's instances actor do something, and waits for it.
  status order(const request& r, const row_key& of, instances::orders::any what) {
    return work().order({requestor_of(r), r.trace}, of, std::move(what));
  }
  /// The member to pass a request about this instance on to, or nothing if it lives here.
  std::optional<response> passed_to_owner(const request& r, const state_view& s,
                                          const instance& row);
  /// Reports the contact of a server that was removed or left out of a recovery. Returns an answer
  /// if the server asks which instances run elsewhere.
  [[nodiscard]] std::optional<response> answer_former_member(const request& r, member_id id) const;
  /// Members that can be reached now.
  [[nodiscard]] std::set<member_id> online() const { return work().online(); }
  [[nodiscard]] std::optional<member> local_member(member_id id) const;
  /// Of a change that was tried again until its time was over.
  static failure kept_changing();

private:
  response try_change(std::shared_ptr<const request> r, changer how, bool is_current);
  response change_again(std::shared_ptr<const request> r, changer how);

  response dispatch(request& r);
  response dispatch_and_tell(request& r);
  [[nodiscard]] std::optional<response> told_removed(const request& r) const;
  void take_identity(request& r) const;
  /// Resolves who asks and with which rights, and stores the result in the request.
  const caller& authenticate(request& r) const;
  [[nodiscard]] caller rights_of(const request& r) const;
  [[nodiscard]] caller rights_by_credentials(const request& r, const node::trusted* known) const;
  [[nodiscard]] caller forwarded_rights(const request& r) const;
  [[nodiscard]] bool is_trusted_by_authority(const peer_info& peer) const;
  [[nodiscard]] caller rights_by_token(const request& r) const;

  /// Like `authenticate`, but may ask the OIDC provider. Returns the cookies for the response.
  std::vector<std::string> log_in(request& r);
  [[nodiscard]] std::vector<connection_share> shares_in(
      const std::vector<std::string>& projects) const;
  /// Emits the event of a successful request, if its endpoint has an audited action.
  void audit_success(const request& r);
  void audit_denial(const request& r, const caller& asks) const;
  upgrade_answer open_upgrade(const std::string& protocol, request& r);
  [[nodiscard]] requestor principal_of(const request& r, const caller& rights) const;
  [[nodiscard]] string_map server_config_now() const {
    return work().server().local_view()->only<server_config>().value_or(server_config{}).config;
  }
  [[nodiscard]] std::map<std::string, std::string> cross_site_headers(const request& r) const;
  response handle_known(request& r);
  void tell_of(const request& r) const;
  [[nodiscard]] bool is_foreign(const request& r, bool is_upgrade) const;
  [[nodiscard]] bool sees_home(const request& r, const caller& asks) const;
  [[nodiscard]] bool has_own(const request& r) const;
  [[nodiscard]] bool may_bounded(const request& r, const caller& asks) const;
  [[nodiscard]] bool may(const request& r, const caller& asks) const;
  [[nodiscard]] std::optional<response> refused(const request& r, const caller& asks) const;
  std::optional<response> forwarded_to_target(const request& r);

  /// Returns whether all members end a complete stream with TLS's close_notify.
  [[nodiscard]] bool members_announce_ends() const;
  /// Returns the error for a stream that `splices_` has no room for.
  [[nodiscard]] std::optional<response> relay_refusal() const;
  upgrade_answer open_events(const request& r, const caller& who);
  upgrade_answer open_operation(const request& r);
  upgrade_answer open_files(const request& r);
  upgrade_answer open_machine(const request& r);

  services with_;
  node::node& node_;
  std::unique_ptr<workflows::exec_sessions> execs_;
  stream_sessions streams_;
  std::unique_ptr<push_secrets> image_pushes_;
  std::unique_ptr<file_sessions> files_;
  std::unique_ptr<incoming_parcels> parcels_;
  std::unique_ptr<oidc_logins> logins_;
  std::unique_ptr<oidc_sessions> sessions_;
  std::unique_ptr<client_authority> authority_;
  std::unique_ptr<scripted_authorization> authorization_;
  /// For each session that has opened a stream, its client class and the `routing_policy` at that
  /// time.
  storage::shared_map<std::string, std::pair<std::string_view, std::string>> stream_policies_;
  storage::shared_map<std::string, requestor> migration_clients_;  ///< by operation

  storage_requests storage_requests_;
  link::pump splices_;  ///< WebSockets of operations on other members
  router routes_{endpoints()};
  rpc::handlers calls_;
  std::map<std::string, std::function<response(const request&, std::string_view)>> streamed_calls_;
  std::unique_ptr<operation_waits> waits_;
  std::set<member_id> linked_;  ///< known to tell_of_links
  std::shared_ptr<placement_scripts> scripts_;
  std::mutex tokens_lock_;  ///< one at a time compares tokens with operations
};

/// Leaves out what lies in projects that the caller does not see.
template <class T>
void drop_unseen(const state_view& s, const caller& who, std::vector<T>& rows) {
  std::map<std::uint64_t, bool> known;
  std::erase_if(rows, [&](const T& row) {
    const auto id = row.head.project.value;
    const auto at = known.find(id);
    if (at != known.end()) return !at->second;
    const auto p = s.row<project>({}, {id});
    return !(known[id] = p && who.sees(p->name));
  });
}

/// Those of the project that is asked for, or of all projects that the caller sees. Who has no
/// certificate is let in only where each row says whether it is public.
template <class T>
std::vector<T> rows_asked(const api& a, const state_view& s, const request& r,
                          const std::string& feature) {
  if (!r.asks("all-projects")) return s.all<T>(api::project_of(s, r, feature));
  auto rows = s.all<T>();
  const auto who = a.caller_of(r);
  if (who.may != access::none) drop_unseen(s, who, rows);
  return rows;
}

/// Objects as Incus shows them.
namespace render {
/// @param with_secrets for whoever began it.
std::string operation(const node::operation& o, bool with_secrets = false);
/// A token as an operation; its metadata, with the secret, is private.
node::operation operation_of(const token& t, const std::string& secret,
                             const std::vector<std::string>& only_copies = {});
/// @param only_copies the data that exist only on the member that the token replaces
std::string token_operation(const token& t, const std::string& secret,
                            const std::vector<std::string>& only_copies = {});
std::string member(api& a, const state_view& s, const muster::member& m);
std::string project(const state_view& s, const muster::project& p);
std::string warning(const state_view& s, const muster::warning& x);
std::string event(const muster::event& e, const std::string& location);
std::string operation_event(const node::operation& o, const std::string& location);
/// A line of the log. @param location name of this member
std::string log_event(const std::string& level, const std::string& text, const string_map& context,
                      const std::string& location, std::uint64_t time_ms);
/// What a rule of a network has done.
std::string acl_event(const std::string& text, const std::string& location, std::uint64_t time_ms);
/// `{space, inodes}` of this server's part of a storage pool.
void pool_space(json_writer& w, const std::string& data_dir, const object& pool);
std::string time(std::uint64_t ms);
/// Zero time for 0.
std::string time_or_zero(std::uint64_t ms);
}  // namespace render

/// JSON list of `items`; those the filter of the request refuses are left out.
result<std::string> filtered_list(const request& r, const std::vector<std::string>& items);
/// Recursion 0: a list of URLs; else the objects, filtered. What is not needed for that may be
/// left out: URLs, or objects for URLs without a filter.
response list_answer(const request& r, const std::vector<std::string>& urls,
                     const std::vector<std::string>& objects);
/// `?recursion=` as a number.
int recursion_of(const request& r);

}  // namespace muster::http
