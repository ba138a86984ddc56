#pragma once
#include "actors/acme/lego_order.hpp"
#include "actors/link/tls/tls_stream.hpp"
#include "actors/node/local_member.hpp"
#include "storage/data_layout.hpp"
#include "storage/threads/tasks.hpp"

namespace muster::acme {

/// On every member, serves the ACME certificate and the challenges. On the leader, also orders and
/// renews the certificate.
class acme_reconciler {
public:
  acme_reconciler(node::local_member& server, std::shared_ptr<tls::server_contexts> contexts)
      : server_(server), contexts_(std::move(contexts)) {
    const lego_order left_by_a_crash(server.data_dir() + paths::acme_order, {});
  }

  /// Returns the delay until the next call.
  std::chrono::milliseconds reconcile();

private:
  void serve(const state_view& s, const acme_state& state, const settings& with);
  void start_order_if_due(acme_state state, const settings& with);
  void continue_order(acme_state state, const settings& with);
  void warn(const acme_state& state, const settings& with, const std::string& reason);

  node::local_member& server_;
  std::shared_ptr<tls::server_contexts> contexts_;
  std::pair<std::string, std::vector<std::string>>
      served_;  ///< the certificate, and the excluded names
  std::string listening_at_;
  std::string listen_error_;
  storage::task<> listener_;
  std::optional<lego_order> order_;
  tls::clock::time_point order_starts_;
};

}  // namespace muster::acme
