#include "http/resources/guest/guest_api.hpp"
#include "http/server/listen.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "tools/daemon.hpp"
#include "tools/log.hpp"

#include <cstring>
#include <filesystem>
#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

/// The daemon's listening sockets.
namespace muster::tools {

void daemon::make_listeners() {
  http::listeners_settings l;
  l.file = with_.data_dir + paths::addresses;
  l.open = [this](const std::string& address, bool only_metrics) -> status {
    auto port = front_->listen_tls(address, node_->contexts(), {only_metrics, !is_ready_});
    return port ? ok() : status(port.error());
  };
  l.close = [this](const std::string& address) { front_->stop_listening(address); };
  l.stop = stop_member;
  l.on_moved = [this](const std::string& address) { node_->set_address(address); };
  addresses_ = std::make_unique<http::listeners>(system_, std::move(l));
}

void daemon::listen_at_own_addresses(const string_map& own_config) {
  if (auto listening = addresses_->serve_metrics(value_in(own_config, "core.metrics_address"));
      !listening)
    log_error("Failed to serve metrics: " + listening.error().detail);
  if (auto listening =
          addresses_->serve_transfers(value_in(own_config, "cluster.transfer_address"));
      !listening)
    log_error("Failed to listen at cluster.transfer_address: " + listening.error().detail);
}

std::chrono::milliseconds daemon::follow_address(address_watch& watch) {
  watch.look(node_->address(), [this](const std::string& now) { return move_to(now); });
  return std::chrono::seconds(5);
}

/// Changes the daemon's listen address. An unchanged host name may resolve to a new IP address, so
/// its listener is reopened.
status daemon::move_to(const std::string& address) {
  if (is_stopping_) return fail(errc::unavailable, "This server is shutting down");
  return address == node_->address() ? addresses_->reopen(address)
                                     : addresses_->set({address, address});
}

status daemon::give_to_group(const std::string& path) const {
  if (with_.group.empty()) return ok();
  const auto* group = ::getgrnam(with_.group.c_str());
  if (!group) return fail(errc::bad_request, "there is no group " + with_.group);
  if (::chown(path.c_str(), static_cast<uid_t>(-1), group->gr_gid) != 0)
    return fail(errc::refused, "cannot change the group of " + path + ": " + std::strerror(errno));
  return ok();
}

/// Serves the guest API on a socket of its own, in a directory that every instance can see. The
/// socket serves no other API.
status daemon::serve_guests() {
  const auto directory = with_.data_dir + paths::guest_api;
  std::error_code failed;
  std::filesystem::create_directories(directory, failed);
  ::chmod(directory.c_str(), 0755);
  http::front_settings f;
  f.handle = [this, changes = std::make_shared<http::guest_state_changes>()](http::request& r) {
    return http::answer_guest(*work_, *changes, r);
  };
  f.is_quick = [](http::request& r) { return r.method != "PATCH" && !http::is_guest_download(r); };
  f.is_upload = [](const http::request&) { return false; };
  f.admit = http::admit_guest;
  f.is_stranger = [](const http::peer_info&) { return true; };
  f.group_of = http::guest_group_of;
  const auto events = std::make_shared<http::guest_events>();
  f.on_upgrade = [this, events](const std::string&, http::request& r) {
    return http::open_guest_events(*work_, *events, r);
  };
  spawn_periodic("guest events",
                 [this, events] { return events->reconcile(*node_->local_view()); });
  f.stop = stop_member;
  guests_ = std::make_unique<http::front>(system_, std::move(f));
  MUSTER_TRY(guests_->listen_unix(directory + "/sock"));
  constexpr mode_t for_all = 0666;
  return ::chmod((directory + "/sock").c_str(), for_all) == 0
             ? ok()
             : status(fail(errc::unavailable,
                           "Failed to make the guest API socket in " + directory +
                               " accessible to instances: " + std::strerror(errno)));
}

void daemon::settle_syslog() {
  const std::lock_guard guard(syslog_mutex_);
  if (!syslog_) return;
  const auto own = node_->local_view()->row<member>({}, {node_->self().value}).value_or(member{});
  const bool is_wanted = units::is_true(value_in(own.own_config, "core.syslog_socket"));
  if (auto served = syslog_->serve(is_wanted); !served) log_error(served.error().detail);
}

}  // namespace muster::tools
