#include "actors/workflows/migration/talks.hpp"

#include "actors/workflows/migration/carry.hpp"
#include "schemas/basic/limits.hpp"

namespace muster::workflows {

namespace {

/// Timeout for the other server's offer or answer.
constexpr auto offer_time_max = std::chrono::minutes(2);
using line_work = std::function<status(const lines&)>;

file_way way_of(const wire::offer& agreed, const lines& by) {
  return {{{"first", std::to_string(agreed.first_id)},
           {"attributes", agreed.with_attributes ? "true" : ""},
           {"deletions", agreed.with_deletions ? "true" : ""},
           {"compression", agreed.is_compressed ? "true" : ""}},
          [by](int to, int from) { return carry_rsync(*by.files, to, from); }};
}

/// Answers the source's offer, and returns what was agreed.
result<wire::offer> agree(websocket_line& control, bool with_snapshots) {
  const auto deadline = clock::now() + offer_time_max;
  auto said = control.receive(deadline);
  if (!said) return said.error();
  auto agreed = wire::decode_offer(said->data);
  if (!agreed) return agreed;
  if (!with_snapshots) agreed->snapshots.clear();
  auto sent = control.send(ws_op::binary, wire::encode(*agreed), deadline);
  return sent ? agreed : result<wire::offer>(sent.error());
}

/// Receives a transfer. The source is sent the result, and then closes the connection.
status take_by(const lines& by, bool with_snapshots, const file_taker& take) {
  const auto agreed = agree(*by.control, with_snapshots);
  auto done = agreed ? take(*agreed, way_of(*agreed, by)) : status(agreed.error());
  if (!done) by.files->close();  // else the source would keep sending
  const auto deadline = clock::now() + limits::exec_connect_deadline;
  if (by.control->send(ws_op::binary, wire::encode(done), deadline)) {
    const auto last = by.control->receive(deadline);
    // The source's error is more informative.
    if (auto theirs = last ? wire::decode_end(last->data) : ok(); !done && !theirs) done = theirs;
  }
  by.control->close();
  by.files->close();
  return done;
}

/// Sends the offer, and returns what the target accepts.
/// @errors errc::refused with the target's message
result<wire::offer> offer_to(websocket_line& control, const wire::offer& what) {
  const auto deadline = clock::now() + offer_time_max;
  if (auto sent = control.send(ws_op::binary, wire::encode(what), deadline); !sent)
    return sent.error();
  auto said = control.receive(deadline);
  return said ? wire::decode_offer(said->data) : said.error();
}

/// Sends a transfer. The target's final result decides, and its error is more informative.
status give_by(const lines& by, const wire::offer& what, const file_giver& give) {
  const auto agreed = offer_to(*by.control, what);
  const auto given = agreed ? give(way_of(*agreed, by)) : status(agreed.error());
  if (!given) {
    const auto deadline = clock::now() + limits::exec_connect_deadline;
    (void)by.control->send(ws_op::binary, wire::encode(given), deadline).ok();
    by.files->close();  // else the target would wait for more
  }
  const auto patience =
      given ? clock::duration(limits::order_time_max) : limits::exec_connect_deadline;
  const auto last = by.control->receive(clock::now() + patience);
  const auto heard = last ? wire::decode_end(last->data) : status(last.error());
  by.control->close();
  by.files->close();
  return given || (last && !heard) ? heard : given;
}

/// Starts an operation that waits for another server, or a relaying client, to connect.
result<node::operation> wait_for_lines(const context& ctx, node::operation o,
                                       const line_work& work) {
  const auto both = std::make_shared<meeting>();
  o.kind = node::op_class::websocket;
  o.private_json = both->secrets_json();
  o.may_cancel = true;
  const auto uuid = o.uuid;
  ctx.meeting_places().add(uuid, both);
  auto begun = ctx.begin(
      std::move(o),
      [&ctx, both, work](node::operations::handle& h) {
        auto met = both->wait();
        ctx.meeting_places().remove(h.uuid());
        return met ? work(*met) : status(met.error());
      },
      [both] { both->call_off(); });
  if (!begun) ctx.meeting_places().remove(uuid);
  return begun;
}

result<node::operation> begin(const context& ctx, node::operation o,
                              const std::optional<other_end>& to, const line_work& work) {
  if (!to) return wait_for_lines(ctx, std::move(o), work);
  return ctx.begin(std::move(o), [work, there = *to](node::operations::handle&) {
    const auto by = open_lines(there);
    return by ? work(*by) : status(by.error());
  });
}

}  // namespace

result<node::operation> begin_taking(const context& ctx, node::operation o,
                                     const std::optional<other_end>& to, bool with_snapshots,
                                     const file_taker& take) {
  return begin(ctx, std::move(o), to, [with_snapshots, take](const lines& by) {
    return take_by(by, with_snapshots, take);
  });
}

result<node::operation> begin_giving(const context& ctx, node::operation o,
                                     const std::optional<other_end>& to, const wire::offer& what,
                                     const file_giver& give) {
  return begin(ctx, std::move(o), to,
               [what, give](const lines& by) { return give_by(by, what, give); });
}

}  // namespace muster::workflows
