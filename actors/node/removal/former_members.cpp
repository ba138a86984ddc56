#include "actors/node/removal/former_members.hpp"

#include "actors/host/limits/running.hpp"
#include "actors/node/node.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/box/container_name.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/relations/identities.hpp"
#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/threads/shared_map.hpp"

#include <sstream>

namespace muster::node {

namespace {

constexpr const char* superseded_file = "/superseded";
constexpr std::chrono::seconds contact_warning_interval{25};
/// A former member makes contact at least every 30 seconds.
constexpr std::uint64_t contact_ends_after_ms = 90'000;

void write_without_waiting(node& server, command_body body) {
  server.begin_write(std::move(body), {}, "former member", clock::now() + limits::write_deadline,
                     [](const result<outcome>&) {});
}

std::optional<raise_warning> contact_warning(const state_view& s, member_id id) {
  const auto warning = [](const object& about, member_id on, const std::string& text) {
    return raise_warning{
        warning_type::former_member_alive, on, key_of(about), text, severity::high, true};
  };
  if (const auto gone = s.row<removed_member>({}, {id.value}); gone && gone->forced)
    return warning(*gone, {},
                   "The server that was the member " + gone->name + " at " + gone->address +
                       " has made contact, although it was removed by force or replaced");
  const auto m = s.row<member>({}, {id.value});
  if (!m || !s.row<member_standing>({}, m->head.id).value_or(member_standing{}).is_dead)
    return std::nullopt;
  return warning(*m, id, m->name + " has made contact, although it was declared dead");
}

/// Returns the UUIDs of the instances. After a rollback, the cluster may know an instance under
/// another id, or have given its id to another instance.
std::optional<std::set<std::string>> ask_what_runs_elsewhere(node& server, const member& other) {
  constexpr std::size_t answer_bytes_max = 40U << 20;
  const auto deadline = clock::now() + limits::dial_deadline;
  const auto stream = server.dial_member(other.address, other.fingerprint, deadline);
  if (!stream) return std::nullopt;
  tls::http_request ask;
  ask.method = "POST";
  ask.target = "/internal/knock";
  ask.headers["X-Muster-Member"] = std::to_string(server.self().value);
  ask.headers[elsewhere_header] = server.identity().is_excluded() ? excluded_asker : "1";
  const auto answer = tls::ask(**stream, ask, {deadline, answer_bytes_max, {}});
  if (!answer || !answer->headers.contains(elsewhere_header)) return std::nullopt;
  std::set<std::string> uuids;
  std::istringstream words(answer->body);
  for (std::string uuid; words >> uuid;) uuids.insert(uuid);
  return uuids;
}

/// Returns the UUID of a local instance from its files, or else from this server's records.
std::string local_uuid_of(node& server, object_id id) {
  const auto who =
      instances::load_container_identity(instances::container_directory(server.data_dir(), id));
  if (who && !who->instance.empty()) return who->instance;
  const auto rows = server.local_view()->referring<instance>(by_id(table::instance, id));
  return rows.empty() ? std::string{} : rows.front().uuid;
}

void kill_duplicates(node& server, const std::set<std::string>& elsewhere) {
  const auto& data_dir = server.data_dir();
  auto running = instances::running_in(data_dir);
  std::erase_if(running, [&](const instances::running_container& one) {
    return !elsewhere.contains(local_uuid_of(server, instances::container_of_name(one.name)));
  });
  if (running.empty()) return;
  log_line(log_part::server, log_level::warning,
           "Stopping the instances that the cluster runs on other members now: " +
               instances::names_of(running));
  for (auto& one : running) one.patience_s = 0;
  warn_on_error(instances::end_running(data_dir, running), "Failed to stop those instances");
}

}  // namespace

void note_former_contact(node& server, member_id id) {
  static storage::shared_map<member_id, bool> reported(contact_warning_interval);
  const auto s = server.local_view();
  const auto warning = supports(*s, feature::surviving_disks) && !server.barred()
                           ? contact_warning(*s, id)
                           : std::nullopt;
  if (warning && !reported.update(id, [](bool& is_known) { return std::exchange(is_known, true); }))
    write_without_waiting(server, *warning);
}

void resolve_former_contacts(node& server) {
  for (const auto& w : server.local_view()->all<warning>())
    if (w.type == warning_type::former_member_alive && w.status != warning_status::resolved &&
        w.last_seen_ms + contact_ends_after_ms < wall_ms())
      write_without_waiting(server, settle_warning{w.type, w.location, w.about});
}

std::string instances_elsewhere(const state_view& s, member_id former) {
  std::string uuids;
  for (const auto& i : s.all<instance>())
    if (i.owner != former && i.status != instance_status::error &&
        (intent_of(i) != power::stopped || i.status == instance_status::running))
      uuids += i.uuid + " ";
  return uuids;
}

bool stop_instances_running_elsewhere(node& server, const std::stop_token& stop) {
  for (const auto& m : server.local_view()->all<member>()) {
    if (stop.stop_requested() || m.id() == server.self()) continue;
    if (const auto elsewhere = ask_what_runs_elsewhere(server, m)) {
      kill_duplicates(server, *elsewhere);
      break;
    }
  }
  return !instances::running_in(server.data_dir()).empty();
}

status store_superseded(const std::string& data_dir, std::uint64_t own_epoch) {
  return storage::write_file_durably(data_dir + superseded_file, std::to_string(own_epoch));
}

bool is_stored_as_superseded(const std::string& data_dir, std::uint64_t own_epoch) {
  const auto text = storage::read_file(data_dir + superseded_file);
  return text && *text == std::to_string(own_epoch);
}

}  // namespace muster::node
