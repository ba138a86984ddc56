#include "actors/notifications/quorum_watch.hpp"

#include "actors/node/secrets.hpp"
#include "actors/notifications/problem_texts.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <unistd.h>

namespace muster::notifications {

namespace {

constexpr std::chrono::seconds quorum_loss_delay(15);
/// After a power failure, the other servers may take longer to boot than this server.
constexpr std::chrono::seconds boot_delay(120);

}  // namespace

quorum_watch::quorum_watch(const node::local_member& server)
    : server_(server), reports_at_(clock::now() + boot_delay) {
  if (const auto id = storage::read_file(server.data_dir() + paths::quorum_alert)) open_id_ = *id;
}

std::optional<notification> quorum_watch::check(bool has_quorum) {
  if (has_quorum) reports_at_ = clock::now() + quorum_loss_delay;
  if (has_quorum == open_id_.empty()) return std::nullopt;
  const auto marker = server_.data_dir() + paths::quorum_alert;
  if (has_quorum) {
    ::unlink(marker.c_str());
    return notification{
        std::exchange(open_id_, {}), "resolved", describe_quorum_loss(server_.name(), {}).subject,
        "The member had lost contact with the majority of the voters, and now has a quorum again. "
        "Check \"muster status\" for members that are still down.\n",
        wall_ms()};
  }
  const auto reachable = server_.online();
  if (clock::now() < reports_at_ || reachable.empty() || *reachable.begin() != server_.self())
    return std::nullopt;
  std::vector<std::string> unreachable;
  for (const auto& m : server_.local_view()->all<member>())
    if (!reachable.contains(m.id())) unreachable.push_back(m.name);
  open_id_ = node::random_hex(16);
  if (const auto stored = storage::write_file_durably(marker, open_id_); !stored)
    log_line(log_part::server, log_level::warning,
             "Failed to record the loss of the quorum: " + stored.error().detail);
  const auto text = describe_quorum_loss(server_.name(), unreachable);
  return notification{open_id_, "open", text.subject, text.body(), wall_ms()};
}

}  // namespace muster::notifications
