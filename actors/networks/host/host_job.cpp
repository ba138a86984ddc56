#include "actors/networks/host/host_job.hpp"

#include "actors/networks/encryption/wireguard.hpp"
#include "actors/networks/encryption/wireguard_text.hpp"
#include "actors/networks/host/instance_reservations.hpp"
#include "actors/networks/host/overlay_host.hpp"
#include "actors/networks/host/server_warnings.hpp"
#include "actors/networks/host/tunnel_watch.hpp"
#include "actors/networks/instance_rules.hpp"
#include "actors/networks/isolation_watch.hpp"
#include "actors/networks/logs/acl_log.hpp"
#include "actors/networks/logs/log_files.hpp"
#include "actors/networks/rules/dnsmasq_arguments.hpp"
#include "actors/networks/zones/zone_server.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "actors/state/networks/acls.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/network_local_names.hpp"
#include "schemas/problems/warning_types.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::networks {

namespace {

constexpr auto name_resolved_every = std::chrono::seconds(30);

bool is_host_warning(const warning& stored) {
  return stored.type == warning_type::forward_addresses_unanswered ||
         stored.type == warning_type::member_networks_unreachable ||
         stored.type == warning_type::instance_routes_missing ||
         (stored.type == warning_type::network_rules_missing &&
          stored.about.where != table::network);
}

class host_job final : public job {
public:
  host_job(const member_access& access, wireguard& encryption)
      : access_(access),
        encryption_(encryption),
        overlays_(access.data_dir),
        places_(access.data_dir),
        instance_rules_(access.data_dir),
        log_(access.data_dir),
        server_warnings_(access.data_dir) {}

  job_result run(const job_request& request) override {
    const auto me = access_.acting();
    if (!me) return access_.is_removed() && ::geteuid() == 0 ? tear_down() : job_result{};
    auto networks = me->view->all<network>();
    std::erase_if(networks, [](const network& row) {
      return row.across.is_pending || !kind_of_network(row.type).has_dhcp_and_dns;
    });
    warning_set found;
    bool is_reported = true;
    if (::geteuid() == 0) {
      is_reported = reconcile_host(*me, request, networks, found);
      reconcile_instances(*me, request, found);
      const auto listening = log_.listen_in(logging_namespaces(*me, networks));
      reconcile::record_job({"log the packets of ACLs"}, listening);
      const auto error = listening ? std::string() : listening.error().detail;
      if (error != std::exchange(reported_listen_error_, error) && !listening) access_.log(error);
      if (request.is_periodic && request.is_confirmed) reconcile_logs();
    }
    is_reported =
        is_reported && warnings_.report(access_, *me, request.may_write, is_host_warning, found);
    if (request.is_periodic) server_warnings_.report(access_, *me, request.may_write);
    return {.has_run = true, .is_reported = is_reported};
  }

private:
  [[nodiscard]] host_net::netns router_of(const network& row) const {
    return host_net::netns(instances::router_of(access_.data_dir, local_network_name(row)));
  }

  /// A fenced member's guard has stopped keepalived, which must stay stopped.
  shared_addresses::claim claim_to_shared_addresses(const acting_member& me) {
    using enum shared_addresses::claim;
    const bool yields = isolation_.should_yield(access_, me);
    return access_.is_fenced() ? none : yields ? last_resort : normal;
  }

  status release_networks() {
    MUSTER_TRY(overlays_.remove());
    return encryption_.close([] { return false; });
  }

  job_result tear_down() {
    ignore_error(log_.listen_in({}), "an empty list only closes sockets");
    const auto done = release_networks();
    if (!done) access_.log("Failed to release the networks of the cluster: " + done.error().detail);
    return {.has_run = true, .has_failed = !done};
  }

  /// Reconciles the host settings that all networks share. Returns false if the report of the
  /// host's addresses, routes and ports still has to be written to the cluster state.
  bool reconcile_host(const acting_member& me, const job_request& request,
                      const std::vector<network>& networks, warning_set& found) {
    std::vector<network> overlays;
    for (const auto& row : networks)
      if (kind_of_network(row.type).is_cluster_wide &&
          (request.is_confirmed || router_of(row).exists()))
        overlays.push_back(row);
    const bool reports = request.is_confirmed && (request.reports_host || !networks.empty()) &&
                         supports(*me.view, feature::host_reports);
    const auto host = reports || !overlays.empty() ? host_links::read() : host_links{};
    const row_key here{table::member, {}, {me.self.value}};
    if (!host) {
      found[{warning_type::network_rules_missing, here}] = host.error().detail;
      return true;
    }
    overlays_.reconcile(me, overlays, *host, claim_to_shared_addresses(me), found);
    // Check the newest cluster state under WireGuard's lock: a network may have become encrypted
    // since `me.view` was taken.
    const auto closed = encryption_.close([&] {
      const auto now = access_.acting();
      const auto all = now ? now->view->all<network>() : std::vector<network>{};
      return !now || std::any_of(all.begin(), all.end(), is_encrypted);
    });
    if (!closed) found[{warning_type::network_rules_missing, here}] = closed.error().detail;
    probe_tunnels(me, overlays, found);
    return !reports || report_host_of(me, request.may_write, found);
  }

  /// Writes this member's host report to the cluster state if it has changed. Returns false if that
  /// write is still outstanding. The interfaces are read again, because keepalived may just have
  /// released an address.
  bool report_host_of(const acting_member& me, bool may_write, warning_set& found) {
    const auto stored = me.view->row<host_report>({}, {me.self.value});
    const auto now = std::chrono::steady_clock::now();
    const bool resolves = !stored || now >= resolve_at_;
    if (resolves) resolve_at_ = now + name_resolved_every;
    const auto host = host_links::read();
    auto report = host ? survey_host(access_.data_dir, me, *host, overlays_.shared(), resolves)
                       : host.error();
    if (!report) {
      found[{warning_type::instance_routes_missing, {table::member, {}, {me.self.value}}}] =
          "Failed to read the host's addresses and routes: " + report.error().detail;
      return true;
    }
    report->head = stored ? stored->head : record_head{};
    report->head.id = {me.self.value};
    return stored == *report || (may_write && access_.write(report_host{*report}));
  }

  void probe_tunnels(const acting_member& me, const std::vector<network>& overlays,
                     warning_set& found) {
    // The tunnels are tested through one unencrypted and one encrypted network, because the tunnels
    // of all networks of the same kind take the same path.
    tunnel_probes probes;
    for (const auto& row : overlays)
      if (router_of(row).exists())
        probes.try_emplace(
            is_encrypted(row),
            tunnel_probe{router_of(row),
                         net::parse_network_config(row.config).mtu.value_or(default_overlay_mtu)});
    auto online =
        probes.empty() ? std::vector<state::member_host>{} : state::member_hosts(*me.view);
    std::erase_if(online, [&](const state::member_host& m) { return !access_.is_online(m.id); });
    tunnels_.start_test_if_due(probes, online, me.self);
    for (const auto& [id, why] : tunnels_.problems())
      found[{warning_type::member_networks_unreachable, {table::member, {}, {id.value}}}] = why;
  }

  void reconcile_instances(const acting_member& me, const job_request& request,
                           warning_set& found) {
    if (const auto routed = places_.reconcile(me, request.is_periodic || request.is_awaited);
        !routed)
      found[{warning_type::instance_routes_missing, {table::member, {}, {me.self.value}}}] =
          routed.error().detail;
    for (const auto& [instance, why] : instance_rules_.reconcile(me))
      found[{warning_type::network_rules_missing, instance}] = why;
  }

  void reconcile_logs() {
    const auto files = list_log_files(access_.data_dir);
    const auto me = access_.acting();
    if (!me) return;
    std::set<std::string> errors;
    for (const auto& file : files)
      if (const auto done = reconcile_log_file(*me->view, file); !done)
        errors.insert(done.error().detail);
    for (const auto& error : errors)
      if (!reported_log_errors_.contains(error)) access_.log(error);
    reported_log_errors_ = std::move(errors);
  }

  /// Returns the network namespaces in which an ACL rule or a default action may log packets.
  std::map<log_namespace, std::uint64_t> logging_namespaces(const acting_member& me,
                                                            const std::vector<network>& networks) {
    std::map<log_namespace, std::uint64_t> places;
    std::map<project_id, bool> may_log;
    for (const auto& row : networks) {
      const auto home = state::home_of_acls(*me.view, row);
      const auto [known, is_new] = may_log.try_emplace(home);
      if (is_new) known->second = has_any_acl(*me.view, home);
      if (!known->second) continue;
      const auto space =
          kind_of_network(row.type).is_cluster_wide ? router_of(row) : host_net::netns{};
      if (space.exists()) places[{space.file(), home}] = space.file().empty() ? 0 : space.inode();
    }
    return places;
  }

  const member_access& access_;
  wireguard& encryption_;
  overlay_host overlays_;
  instance_reservations places_;
  instance_rules instance_rules_;
  acl_log log_;
  std::set<std::string> reported_log_errors_;
  std::string reported_listen_error_;
  server_warnings server_warnings_;
  tunnel_watch tunnels_;
  isolation_watch isolation_;
  warning_reporter warnings_;
  std::chrono::steady_clock::time_point resolve_at_{};
};

class zones_job final : public job {
public:
  explicit zones_job(const member_access& access) : access_(access), server_(access.data_dir) {}

  job_result run(const job_request& request) override {
    const auto me = access_.acting();
    if (!me && access_.is_removed()) server_.stop();
    if (!me) return {};
    if (!request.is_periodic && !request.is_awaited) return {.has_run = true, .is_reported = true};
    warning_set found;
    if (const auto served = ::geteuid() == 0 ? server_.reconcile(*me) : ok(); !served)
      found[{warning_type::zones_unanswered, {table::member, {}, {me->self.value}}}] =
          served.error().detail;
    for (const auto& [zone, why] : server_.zone_problems())
      found[{warning_type::zones_unanswered, zone}] = why;
    const auto is_own = [](const warning& stored) {
      return stored.type == warning_type::zones_unanswered;
    };
    return {.has_run = true,
            .is_reported = warnings_.report(access_, *me, request.may_write, is_own, found)};
  }

private:
  const member_access& access_;
  zone_server server_;
  warning_reporter warnings_;
};

}  // namespace

std::unique_ptr<job> make_host_job(const member_access& access, wireguard& encryption) {
  return std::make_unique<host_job>(access, encryption);
}

std::unique_ptr<job> make_zones_job(const member_access& access) {
  return std::make_unique<zones_job>(access);
}

}  // namespace muster::networks
