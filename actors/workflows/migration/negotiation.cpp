#include "actors/workflows/migration/negotiation.hpp"

#include "actors/host/limits/rates.hpp"
#include "actors/workflows/migration/rsync_relay.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/threads/waits.hpp"

#include <atomic>

namespace muster::workflows {

namespace {

/// The longest wait for the other server's migration offer, or for its answer to our offer.
constexpr auto offer_time_max = std::chrono::minutes(2);
using connection_work = std::function<status(const migration_connections&)>;

transfer_channel channel_of(const wire::offer& agreed, const migration_connections& by) {
  return {{static_cast<std::uint32_t>(agreed.first_id), agreed.with_attributes,
           agreed.with_deletions, agreed.is_compressed, false, agreed.with_hard_links},
          [by](int to, int from) { return relay_rsync(*by.files, to, from, by.count); },
          [by] { by.files->abort(); }};
}

/// Answers the source's offer, and returns what was agreed.
result<wire::offer> answer_offer(blocking_websocket& control, bool with_snapshots,
                                 bool may_compress) {
  const auto deadline = clock::now() + offer_time_max;
  auto said = control.receive(deadline);
  MUSTER_TRY(said);
  auto agreed = wire::decode_offer(said->data);
  MUSTER_TRY(agreed);
  if (!with_snapshots) agreed->snapshots.clear();
  if (!may_compress) agreed->is_compressed = false;
  auto sent = control.send(ws_op::binary, wire::encode(*agreed), deadline);
  return sent ? agreed : result<wire::offer>(sent.error());
}

/// Runs the receiving side of a migration: answers the offer, lets `take` receive the files, and
/// sends the result to the source, which then closes the connection.
status receive_over(const migration_connections& by, bool with_snapshots, bool may_compress,
                    const file_receiver& take) {
  const auto agreed = answer_offer(*by.control, with_snapshots, may_compress);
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
  MUSTER_TRY(control.send(ws_op::binary, wire::encode(what), deadline));
  auto said = control.receive(deadline);
  auto agreed = said ? wire::decode_offer(said->data) : said.error();
  if (agreed && agreed->is_vm != what.is_vm)
    return fail(
        errc::refused,
        "The other server cannot receive a VM from muster: use incus export and incus import");
  return agreed;
}

/// Runs the sending side of a migration: makes the offer, and lets `give` send the files. The
/// target's final message decides the result, and its error is preferred as the more informative.
status send_over(const migration_connections& by, const wire::offer& what, const file_sender& give,
                 const std::function<status()>& roll_back) {
  const auto agreed = offer_to(*by.control, what);
  const auto given = agreed ? give(channel_of(*agreed, by)) : status(agreed.error());
  if (!given) {
    const auto deadline = clock::now() + limits::exec_connect_deadline;
    ignore_error(by.control->send(ws_op::binary, wire::encode(given), deadline),
                 "the target also notices that the file connection is closed");
    by.files->close();  // otherwise the target would wait for more data
  }
  const auto timeout =
      given ? clock::duration(limits::order_time_max) : limits::exec_connect_deadline;
  const auto last = by.control->receive(clock::now() + timeout);
  const auto received = last ? wire::decode_result(last->data) : status(last.error());
  by.control->close();
  by.files->close();
  auto done = given || (last && !received) ? received : given;
  if (done || !roll_back) return done;
  const auto undone = (last ? !received : !given)
                          ? roll_back()
                          : fail(errc::unknown_outcome, "it may be running on the other server");
  return undone
             ? done
             : fail(done.error().code,
                    done.error().detail + ". The instance stays stopped: " + undone.error().detail);
}

/// Shows the transferred bytes as `fs_progress` in the metadata of an operation.
class migration_progress {
public:
  explicit migration_progress(node::operations::handle operation)
      : operation_(std::move(operation)) {}

  void add(std::size_t bytes) {
    bytes_ += bytes;
    const auto second = elapsed_ms() / 1000 + 1;
    if (shown_second_.exchange(second) != second) show();
  }

  void show() {
    const auto kilobytes = std::to_string(bytes_ / 1000);
    const auto speed = std::to_string(bytes_ / (elapsed_ms() + 1));
    json_writer w;
    w.begin_object().field("fs_progress", kilobytes + "kB (" + speed + "kB/s)");
    operation_.set_metadata(w.end_object().take());
  }

private:
  [[nodiscard]] std::uint64_t elapsed_ms() const {
    return static_cast<std::uint64_t>((clock::now() - began_) / std::chrono::milliseconds(1));
  }

  node::operations::handle operation_;
  const clock::time_point began_ = clock::now();
  std::atomic<std::uint64_t> bytes_ = 0;
  std::atomic<std::uint64_t> shown_second_ = 0;
};

status run_with_progress(const connection_work& work, migration_connections by,
                         const node::operations::handle& operation) {
  const auto progress = std::make_shared<migration_progress>(operation);
  by.count = [progress](std::size_t bytes) { progress->add(bytes); };
  auto done = work(by);
  if (done) progress->show();
  return done;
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
        return met ? run_with_progress(work, *met, h) : status(met.error());
      },
      [both] { both->cancel(); });
  if (!begun) ctx.open_migrations().erase(uuid);
  return begun;
}

result<node::operation> begin(const context& ctx, node::operation o,
                              const std::optional<remote_operation>& to,
                              const connection_work& work) {
  if (!to) return wait_for_connections(ctx, std::move(o), work);
  return ctx.begin(std::move(o), [work, there = *to](node::operations::handle& h) {
    const auto by = open_connections(there);
    return by ? run_with_progress(work, *by, h) : status(by.error());
  });
}

}  // namespace

bool allows_compression(const state_view& s, const std::string& pool) {
  const auto row = s.by_name<storage_pool>({}, pool).value_or(storage_pool{});
  return units::flag(value_in(row.config, "rsync.compression")).value_or(true);
}

result<node::operation> begin_receiving(const context& ctx, node::operation o,
                                        const std::optional<remote_operation>& to,
                                        bool with_snapshots, bool may_compress,
                                        const file_receiver& take) {
  return begin(ctx, std::move(o), to,
               [with_snapshots, may_compress, take](const migration_connections& by) {
                 return receive_over(by, with_snapshots, may_compress, take);
               });
}

result<node::operation> begin_sending(const context& ctx, node::operation o,
                                      const std::optional<remote_operation>& to,
                                      const std::string& pool, const wire::offer& what,
                                      const file_sender& give,
                                      const std::function<status()>& roll_back) {
  const auto row =
      ctx.server().local_view()->by_name<storage_pool>({}, pool).value_or(storage_pool{});
  const auto rate = instances::copy_rate(value_in(row.config, "rsync.bwlimit")).value_or(0);
  return begin(ctx, std::move(o), to, [what, give, roll_back, rate](migration_connections by) {
    if (rate != 0)
      by.count = [rate, count = by.count](std::size_t bytes) {
        constexpr std::uint64_t second_us = 1'000'000;
        storage::pause(
            std::chrono::microseconds(std::min(bytes * second_us / rate, 60 * second_us)),
            "the bandwidth limit");
        count(bytes);
      };
    return send_over(by, what, give, roll_back);
  });
}

}  // namespace muster::workflows
