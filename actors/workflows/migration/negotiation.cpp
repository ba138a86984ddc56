#include "actors/workflows/migration/negotiation.hpp"

#include "actors/workflows/migration/rsync_relay.hpp"
#include "schemas/basic/limits.hpp"

namespace muster::workflows {

namespace {

/// The longest wait for the other server's migration offer, or for its answer to our offer.
constexpr auto offer_time_max = std::chrono::minutes(2);
using connection_work = std::function<status(const migration_connections&)>;

transfer_channel channel_of(const wire::offer& agreed, const migration_connections& by) {
  return {{static_cast<std::uint32_t>(agreed.first_id), agreed.with_attributes,
           agreed.with_deletions, agreed.is_compressed},
          [by](int to, int from) { return relay_rsync(*by.files, to, from); }};
}

/// Answers the source's offer, and returns what was agreed.
result<wire::offer> answer_offer(blocking_websocket& control, bool with_snapshots) {
  const auto deadline = clock::now() + offer_time_max;
  auto said = control.receive(deadline);
  if (!said) return said.error();
  auto agreed = wire::decode_offer(said->data);
  if (!agreed) return agreed;
  if (!with_snapshots) agreed->snapshots.clear();
  auto sent = control.send(ws_op::binary, wire::encode(*agreed), deadline);
  return sent ? agreed : result<wire::offer>(sent.error());
}

/// Runs the receiving side of a migration: answers the offer, lets `take` receive the files, and
/// sends the result to the source, which then closes the connection.
status receive_over(const migration_connections& by, bool with_snapshots,
                    const file_receiver& take) {
  const auto agreed = answer_offer(*by.control, with_snapshots);
  auto done = agreed ? take(*agreed, channel_of(*agreed, by)) : status(agreed.error());
  if (!done) by.files->close();  // otherwise the source would keep sending
  const auto deadline = clock::now() + limits::exec_connect_deadline;
  if (by.control->send(ws_op::binary, wire::encode(done), deadline)) {
    const auto last = by.control->receive(deadline);
    // If both sides failed, prefer the source's error, which is more informative.
    if (auto theirs = last ? wire::decode_result(last->data) : ok(); !done && !theirs)
      done = theirs;
  }
  by.control->close();
  by.files->close();
  return done;
}

/// Sends the offer, and returns what the target accepts.
/// @errors errc::refused with the target's message
result<wire::offer> offer_to(blocking_websocket& control, const wire::offer& what) {
  const auto deadline = clock::now() + offer_time_max;
  if (auto sent = control.send(ws_op::binary, wire::encode(what), deadline); !sent)
    return sent.error();
  auto said = control.receive(deadline);
  return said ? wire::decode_offer(said->data) : said.error();
}

/// Runs the sending side of a migration: makes the offer, and lets `give` send the files. The
/// target's final message decides the result, and its error is preferred as the more informative.
status send_over(const migration_connections& by, const wire::offer& what,
                 const file_sender& give) {
  const auto agreed = offer_to(*by.control, what);
  const auto given = agreed ? give(channel_of(*agreed, by)) : status(agreed.error());
  if (!given) {
    const auto deadline = clock::now() + limits::exec_connect_deadline;
    (void)by.control->send(ws_op::binary, wire::encode(given), deadline).ok();
    by.files->close();  // otherwise the target would wait for more data
  }
  const auto timeout =
      given ? clock::duration(limits::order_time_max) : limits::exec_connect_deadline;
  const auto last = by.control->receive(clock::now() + timeout);
  const auto received = last ? wire::decode_result(last->data) : status(last.error());
  by.control->close();
  by.files->close();
  return given || (last && !received) ? received : given;
}

/// Starts an operation that waits for another server, or a relaying client, to connect.
result<node::operation> wait_for_connections(const context& ctx, node::operation o,
                                             const connection_work& work) {
  const auto both = std::make_shared<pending_connections>();
  o.kind = node::op_class::websocket;
  o.private_json = both->secrets_json();
  o.may_cancel = true;
  const auto uuid = o.uuid;
  ctx.open_migrations().put(uuid, both);
  auto begun = ctx.begin(
      std::move(o),
      [&ctx, both, work](node::operations::handle& h) {
        auto met = both->wait();
        ctx.open_migrations().erase(h.uuid());
        return met ? work(*met) : status(met.error());
      },
      [both] { both->cancel(); });
  if (!begun) ctx.open_migrations().erase(uuid);
  return begun;
}

result<node::operation> begin(const context& ctx, node::operation o,
                              const std::optional<remote_operation>& to,
                              const connection_work& work) {
  if (!to) return wait_for_connections(ctx, std::move(o), work);
  return ctx.begin(std::move(o), [work, there = *to](node::operations::handle&) {
    const auto by = open_connections(there);
    return by ? work(*by) : status(by.error());
  });
}

}  // namespace

result<node::operation> begin_receiving(const context& ctx, node::operation o,
                                        const std::optional<remote_operation>& to,
                                        bool with_snapshots, const file_receiver& take) {
  return begin(ctx, std::move(o), to, [with_snapshots, take](const migration_connections& by) {
    return receive_over(by, with_snapshots, take);
  });
}

result<node::operation> begin_sending(const context& ctx, node::operation o,
                                      const std::optional<remote_operation>& to,
                                      const wire::offer& what, const file_sender& give) {
  return begin(ctx, std::move(o), to,
               [what, give](const migration_connections& by) { return send_over(by, what, give); });
}

}  // namespace muster::workflows
