#include "actors/acme/acme_reconciler.hpp"

#include "actors/acme/challenge_server.hpp"
#include "actors/node/join_token.hpp"
#include "actors/reconcile/member_tasks.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/data_layout.hpp"
#include "storage/threads/tasks.hpp"

namespace muster::acme {

namespace {

constexpr std::chrono::milliseconds idle_interval(1000);
constexpr std::chrono::milliseconds ordering_interval(100);

}  // namespace

void acme_reconciler::serve(const state_view& s, const acme_state& state, const settings& with) {
  decltype(served_) wanted;
  if (!with.domains.empty()) wanted = {state.certificate, pinned_names(s)};
  if (wanted != served_) {
    served_ = wanted;
    if (const auto shown = contexts_->set_public({wanted.first, state.key}, wanted.second); !shown)
      log_line(log_part::server, log_level::error,
               "Failed to serve the ACME certificate: " + shown.error().detail);
  }
  const auto address = state.is_ordering && !with.uses_dns ? with.http_address : "";
  if (address == listening_at_) return;
  listener_ = {};
  listening_at_.clear();
  auto started = address.empty() ? result(storage::task<>()) : serve_challenges(server_, address);
  if (started) {
    listener_ = std::move(*started);
    listening_at_ = address;
    listen_error_.clear();
  } else if (listen_error_ != started.error().detail) {
    listen_error_ = started.error().detail;
    log_line(log_part::server, log_level::warning, listen_error_);
  }
}

void acme_reconciler::warn(const acme_state& state, const settings& with,
                           const std::string& reason) {
  const auto valid = tls::validity_of(state.certificate);
  const auto subject = valid && state.issued_for == with.purpose()
                           ? "Failed to renew the certificate, which expires at " +
                                 node::rfc3339(static_cast<std::uint64_t>(valid->until_s) * 1000)
                           : "Failed to obtain a certificate";
  reconcile::track_warning(server_, warning_type::acme_failing,
                           fail(errc::unavailable, subject + ": " + reason));
}

void acme_reconciler::start_order_if_due(acme_state state, const settings& with) {
  const auto complete = with.domains.empty() ? ok() : with.check_complete();
  const bool is_needed = !with.domains.empty() && needs_certificate(state, with, wall_ms());
  if (!complete) warn(state, with, complete.error().detail);
  if (complete && !is_needed)
    reconcile::track_warning(server_, warning_type::acme_failing,
                             check_not_pinned(*server_.local_view(), with));
  const bool orders = complete && is_needed && may_order(state, with, wall_ms());
  if (!orders && !state.is_ordering) return;
  state.is_ordering = orders;
  state.challenges.clear();
  if (!reconcile::commit(server_, store_progress{state}) || !orders) return;
  order_.emplace(server_.data_dir() + paths::acme_order, with);
  order_starts_ = tls::clock::now() + 2 * idle_interval;  // by then, all members listen
}

/// If a write fails, the next pass repeats it.
void acme_reconciler::continue_order(acme_state state, const settings& with) {
  const auto outcome = order_->poll(state.account);
  if (!outcome) {
    if (const auto open = order_->challenges(); std::exchange(state.challenges, open) != open)
      ignore_error(reconcile::commit(server_, store_progress{state}),
                   "the next pass repeats the write");
    return;
  }
  if (*outcome || state.attempted_settings != with.digest) state.failures = 0;
  if (auto account = order_->account(); *outcome || account.size() > state.account.size())
    state.account = std::move(account);
  if (*outcome) {
    state.certificate = (*outcome)->certificate;
    state.key = (*outcome)->key;
    state.issued_for = with.purpose();
  } else {
    const auto& reason = outcome->error().detail;
    ++state.failures;
    if (reason.find("accountDoesNotExist") != reason.npos) state.account.clear();
    const auto hint = listen_error_.empty()
                          ? "If acme.http.port " + with.http_address +
                                " is in use on a member, that member's log says so"
                          : listen_error_;
    warn(state, with, with.uses_dns ? reason : reason + ". " + hint);
  }
  state.is_ordering = false;
  state.challenges.clear();
  state.attempted_settings = with.digest;
  state.attempted_ms = wall_ms();
  if (!reconcile::commit(server_, store_progress{state})) return;
  if (*outcome)
    log_line(log_part::server, log_level::info,
             "Obtained an ACME certificate for " + with.domains.front());
  order_.reset();
}

std::chrono::milliseconds acme_reconciler::reconcile() {
  const auto view = server_.local_view();
  const auto with = settings::from(reconcile::cluster_config(*view));
  const auto state = view->only<acme_state>().value_or(acme_state{});
  serve(*view, state, with);
  const bool leads = reconcile::leads(server_);
  if (order_ && (!leads || order_->settings_digest() != with.digest)) order_.reset();
  if (leads && !order_)
    start_order_if_due(state, with);
  else if (order_ && tls::clock::now() >= order_starts_)
    continue_order(state, with);
  return order_ ? ordering_interval : idle_interval;
}

}  // namespace muster::acme
