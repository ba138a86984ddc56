#include "actors/networks/zones/zone_server.hpp"

#include "actors/host/process/process.hpp"
#include "actors/networks/zones/zone_hosts.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <set>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::networks {

namespace {

constexpr auto zone_check_timeout = std::chrono::seconds(10);
/// The interval at which finished zone files are handed to nsd while larger zones are still waiting
/// to be written.
constexpr auto publish_interval = std::chrono::milliseconds(250);

/// Replaces the zone file if nsd-checkzone accepts the new text.
/// @errors errc::bad_request: the text is invalid, so another attempt would fail too
status install_zone_file(const net::zone_name& origin, const std::string& file,
                         const std::string& text) {
  const auto next = file + ".new";
  MUSTER_TRY(storage::write_passing_file(next, text));
  const auto checked =
      host::run_program({"nsd-checkzone", "--", origin.text(), next}, zone_check_timeout, "nsd");
  if (!checked) {
    ::unlink(next.c_str());
    const auto& [code, detail] = checked.error();
    return fail(code == errc::refused ? errc::bad_request : code,
                "The zone " + in_quotes(origin.text()) +
                    " keeps its previous content until its records are corrected: " +
                    detail.substr(0, 1000));
  }
  if (::chmod(next.c_str(), 0644) == 0 && ::rename(next.c_str(), file.c_str()) == 0) return ok();
  return fail(errc::refused, "Failed to write " + file + ": " + std::strerror(errno));
}

std::string zone_skipped_text(const network_zone& zone, const std::string& why) {
  return "The zone " + in_quotes(zone.name) + " is not served: " + why;
}

}  // namespace

std::string zone_server::file_of(const network_zone& zone) const {
  return directory_ + "/" + std::to_string(zone.head.id.value) + ".zone";
}

void zone_server::stop() {
  states_.clear();
  unreadable_.clear();
  std::error_code failed;  // files that cannot be removed are retried by the next call
  if (!std::filesystem::exists(directory_, failed)) return;
  nsd_.stop();
  std::filesystem::remove_all(directory_, failed);
}

void zone_server::read_input(const acting_member& me, const network_zone& zone) {
  const auto [at, is_new] = states_.try_emplace(zone.head.id);
  auto& input = at->second.wanted;
  if (is_new || applied_ != me.view->applied()) {
    input = {zone.head.modified};
    me.view->each(table::zone_record, project_id{zone.head.id.value}, [&](const object& row) {
      const auto& record = std::get<zone_record>(row);
      input.modified = std::max(input.modified, record.head.modified);
      ++input.records;
      input.entries += record.entries.size();
      return true;
    });
  }
  input.hosts = hosts_in(me, zone, data_dir_);
  if (at->second.has_file && ::access(file_of(zone).c_str(), F_OK) != 0) at->second.written.reset();
}

/// Returns the valid zones that have peers. If two zones have the same TSIG key name, only the
/// older zone is returned.
std::vector<zone_server::served_zone> zone_server::read_zones(const acting_member& me) {
  auto rows = me.view->all<network_zone>();
  std::sort(rows.begin(), rows.end(),
            [](const network_zone& a, const network_zone& b) { return a.head.id < b.head.id; });
  std::vector<served_zone> zones;
  std::set<std::string> key_names;
  for (auto& row : rows) {
    auto settings = state::parse_zone(row);
    auto why = settings ? std::string{} : settings.error().detail;
    if (settings)
      for (const auto& name : state::key_names_of(*settings))
        if (!key_names.insert(name).second)
          why = "the TSIG key name " + in_quotes(name) + " is in use; rename the peer";
    if (!why.empty()) unreadable_[key_of(row)] = zone_skipped_text(row, why);
    if (!why.empty() || settings->peers.empty()) continue;
    read_input(me, row);
    zones.push_back({std::move(row), *std::move(settings)});
  }
  applied_ = me.view->applied();
  return zones;
}

bool zone_server::write_zone(const acting_member& me, const served_zone& zone) {
  auto& known = states_.at(zone.row.head.id);
  if (known.written == known.wanted) return false;
  const auto body = render_zone_body(zone.settings, known.wanted.hosts,
                                     me.view->all<zone_record>(project_id{zone.row.head.id.value}));
  const auto file = file_of(zone.row);
  const auto old = storage::read_file(file, 64U << 20);
  const auto serial = old ? serial_in(*old) : 0;
  const bool is_current = serial != 0 && zone_file(zone.settings, body.text, serial) == *old;
  const auto next_serial = std::max<std::uint64_t>(serial + 1, wall_ms() / 1000);
  const auto installed = is_current
                             ? ok()
                             : install_zone_file(zone.settings.origin, file,
                                                 zone_file(zone.settings, body.text, next_serial));
  known.has_file = old.ok() || installed.ok();
  known.problem = installed ? body.problem : installed.error().detail;
  if (installed || installed.error().code == errc::bad_request) known.written = known.wanted;
  return !is_current && installed.ok();
}

status zone_server::publish(const std::string& address, const std::vector<served_zone>& zones,
                            bool has_new_files) {
  // Single zones are checked only after nsd has rejected the configuration as a whole.
  const auto serve = [&](bool checks_each) {
    std::string all;
    for (const auto& zone : zones) {
      const auto file = file_of(zone.row);
      if (::access(file.c_str(), F_OK) != 0) continue;
      const auto clauses = nsd_zone_clauses(zone.settings, file);
      auto& checked = states_.at(zone.row.head.id).checked_clauses;
      if (checks_each && checked != clauses) {
        if (const auto valid = nsd_.check_clauses(clauses); !valid) {
          unreadable_[key_of(zone.row)] = zone_skipped_text(zone.row, valid.error().detail);
          continue;
        }
        checked = clauses;
      }
      all += clauses;
    }
    return nsd_.serve(address, all, has_new_files);
  };
  auto served = serve(false);
  return served ? served : serve(true);
}

status zone_server::reconcile(const acting_member& me) {
  namespace fs = std::filesystem;
  unreadable_.clear();
  const auto self = me.view->row<member>({}, {me.self.value});
  const auto address = self ? value_in(self->own_config, "core.dns_address") : std::string{};
  if (address.empty()) return stop(), ok();
  MUSTER_TRY(check_nsd_installed());
  std::error_code failed;
  fs::create_directories(directory_, failed);
  if (failed)
    return fail(errc::refused, "Failed to create " + directory_ + ": " + failed.message());
  for (const auto& directory : {data_dir_ + paths::networks, directory_})
    ::chmod(directory.c_str(), 0711);

  const auto zones = read_zones(me);
  std::multimap<std::size_t, const served_zone*> by_size;
  std::set<std::string> files;
  std::set<object_id> ids;
  for (const auto& zone : zones) {
    const auto& input = states_.at(zone.row.head.id).wanted;
    by_size.emplace(input.entries + input.hosts.size(), &zone);
    files.insert(file_of(zone.row));
    ids.insert(zone.row.head.id);
  }
  std::erase_if(states_, [&](const auto& entry) { return !ids.contains(entry.first); });
  bool has_new_files = false;
  auto published_at = std::chrono::steady_clock::now();
  for (const auto& [size, zone] : by_size) {
    if (has_new_files && std::chrono::steady_clock::now() - published_at > publish_interval) {
      // The final `publish` below reports a failure.
      has_new_files = !publish(address, zones, true);
      published_at = std::chrono::steady_clock::now();
    }
    has_new_files = write_zone(me, *zone) || has_new_files;
    if (const auto& why = states_.at(zone->row.head.id).problem; !why.empty())
      unreadable_[key_of(zone->row)] = why;
  }
  auto published = publish(address, zones, has_new_files);
  for (const auto& file : fs::directory_iterator(directory_, failed))
    if (file.path().extension() == ".zone" && !files.contains(file.path()))
      ::unlink(file.path().c_str());
  return published;
}

}  // namespace muster::networks
