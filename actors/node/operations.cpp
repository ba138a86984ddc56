#include "actors/node/operations.hpp"

#include "actors/events/narration.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/threads/tasks.hpp"

#include <exception>

namespace muster::node {

namespace {

/// Logs why an operation failed. A cancellation or a client's mistake is not a warning.
void log_failed_operation(const operation& o) {
  std::string objects;
  for (const auto& [kind, urls] : o.resources)
    for (const auto& url : urls)
      objects += (objects.empty() ? " for " : ", ") + events::describe_object(url);
  const bool is_cancelled = o.now == op_status::cancelled;
  const bool is_mistake = o.error_code == errc::bad_request || o.error_code == errc::conflict ||
                          o.error_code == errc::forbidden;
  log_line(log_part::server,
           is_cancelled || (is_mistake && !o.is_due) ? log_level::info : log_level::warning,
           "Operation " + events::quoted_for_log(o.description) + objects +
               (is_cancelled ? " was cancelled: " : " failed: ") + o.error + " (operation " +
               o.uuid + ")");
}

}  // namespace

namespace {

constexpr std::chrono::minutes kept_after_end{5};  // for whoever asks by id
constexpr std::chrono::seconds listed_after_end{5};
constexpr std::size_t kept_max = 2000;  ///< but all of the last seconds: somebody is about to ask
constexpr std::chrono::seconds kept_at_least{30};

}  // namespace

operations::~operations() { stop(clock::now() + std::chrono::seconds(5)); }

void operations::change(const std::string& uuid, const std::function<void(operation&)>& f) {
  operation shown;
  decltype(one::waiters) waiters;
  std::unique_lock one_at_a_time(telling_);
  {
    const std::lock_guard guard(lock_);
    auto at = all_.find(uuid);
    if (at == all_.end() || at->second.shown.has_ended()) return;
    f(at->second.shown);
    at->second.shown.updated_ms = wall_ms();
    if (at->second.shown.has_ended()) {
      at->second.ended = clock::now();
      ended_.emplace_back(at->second.ended, uuid);
      waiters.swap(at->second.waiters);
    }
    shown = at->second.shown;
    constexpr std::size_t failures_kept = 10;
    if (shown.now == op_status::failure && !shown.is_exec) failed_.push_front(shown);
    if (failed_.size() > failures_kept) failed_.pop_back();
  }
  on_change_(shown);
  one_at_a_time.unlock();
  for (const auto& [id, then] : waiters) then(shown);
}

void operations::forget_old() {
  const auto now = clock::now();
  while (!ended_.empty()) {
    const auto& [when, uuid] = ended_.front();
    if (now - when <= (all_.size() > kept_max ? kept_at_least : kept_after_end)) return;
    all_.erase(uuid);
    ended_.pop_front();
  }
}

void operations::tell_begun(operation what) const {
  what.now = op_status::pending;
  on_change_(what);
  what.now = op_status::running;
  on_change_(what);
}

void operations::open(operation what) {
  what.is_open = true;
  {
    const std::lock_guard guard(lock_);
    if (all_.contains(what.uuid)) return;
    all_[what.uuid] = {what, {}, {}, {}};
  }
  tell_begun(std::move(what));
}

void operations::end_open(const std::string& uuid) {
  for (const auto now : {op_status::cancelling, op_status::cancelled})
    change(uuid, [now](operation& o) { o.now = now; });
}

result<operation> operations::start(operation what, std::function<status(handle&)> work,
                                    std::function<void()> on_cancel) {
  what.created_ms = what.updated_ms = wall_ms();
  {
    const std::lock_guard guard(lock_);
    if (stopping_) return fail(errc::unavailable, "Incus is shutting down");
    if (!what.is_due && running_of(what.is_exec) >=
                            (what.is_exec ? limits::execs_max : limits::operations_waiting_max))
      return fail(errc::busy, "too many operations are running on this member; try again");
    forget_old();
    ++running_of(what.is_exec);
    all_[what.uuid] = {what, std::move(on_cancel), {}, {}};
  }
  tell_begun(what);
  try {
    storage::start_task("operation " + what.uuid + ": " + what.description,
                        [this, uuid = what.uuid, is_exec = what.is_exec, work = std::move(work),
                         request = request_worked_for]() mutable {
                          const works_for its_request(std::move(request));
                          run(uuid, std::move(work));
                          const std::lock_guard guard(lock_);
                          --running_of(is_exec);
                          changed_.notify_all();
                        })
        .detach();
  } catch (const std::exception&) {  // too many threads on this server
    const std::lock_guard guard(lock_);
    --running_of(what.is_exec);
    all_.erase(what.uuid);
    return fail(errc::busy, "failed to start a thread for the operation; try again");
  }
  return what;
}

void operations::run(const std::string& uuid, std::function<status(handle&)> work) {
  status done = ok();
  try {
    handle self(*this, uuid);
    done = work(self);
  } catch (const std::exception& e) {  // a library's; ours are results
    done = fail(errc::refused, std::string("Internal error: ") + e.what());
  }
  if (done) log_line(log_part::server, log_level::debug, "operation " + uuid + " is done");
  work = nullptr;  // what it holds goes before others hear of its end
  forget_how_to_stop(uuid);
  change(uuid, [&](operation& o) {
    if (done) {
      o.now = op_status::success;
    } else {
      o.now = o.now == op_status::cancelling ? op_status::cancelled : op_status::failure;
      o.error = done.error().detail;
      o.error_code = done.error().code;
      log_failed_operation(o);
    }
    o.may_cancel = false;
    o.private_json.clear();
  });
}

void operations::forget_how_to_stop(const std::string& uuid) {
  std::function<void()> gone;
  const std::lock_guard guard(lock_);
  if (const auto at = all_.find(uuid); at != all_.end()) gone.swap(at->second.on_cancel);
}

void operations::handle::set_metadata(std::string json) {
  all_.change(uuid_, [&](operation& o) { o.metadata_json = std::move(json); });
}

bool operations::handle::is_cancelled() const {
  const auto now = all_.get(uuid_);
  return !now || now->now == op_status::cancelling;
}

std::optional<operation> operations::get(const std::string& uuid) const {
  const std::lock_guard guard(lock_);
  const auto at = all_.find(uuid);
  if (at == all_.end()) return std::nullopt;
  return at->second.shown;
}

std::vector<operation> operations::failures() const {
  constexpr std::uint64_t day_ms = 24 * 3600 * 1000;
  const std::lock_guard guard(lock_);
  std::vector<operation> all;
  for (const auto& o : failed_)
    if (o.updated_ms + day_ms > wall_ms()) all.push_back(o);
  return all;
}

std::vector<operation> operations::list() const {
  const std::lock_guard guard(lock_);
  std::vector<operation> list;
  const auto now = clock::now();
  for (const auto& [uuid, o] : all_)
    if (!o.shown.has_ended() || now - o.ended < listed_after_end) list.push_back(o.shown);
  return list;
}

std::optional<std::uint64_t> operations::when_ended(const std::string& uuid,
                                                    std::function<void(const operation&)> then) {
  operation ended;
  {
    const std::lock_guard guard(lock_);
    const auto at = all_.find(uuid);
    if (at == all_.end()) return std::nullopt;
    if (!at->second.shown.has_ended()) {
      at->second.waiters[next_waiter_] = std::move(then);
      return next_waiter_++;
    }
    ended = at->second.shown;
  }
  then(ended);
  return 0;
}

void operations::forget(const std::string& uuid, std::uint64_t waiter) {
  const std::lock_guard guard(lock_);
  if (const auto at = all_.find(uuid); at != all_.end()) at->second.waiters.erase(waiter);
}

status operations::cancel(const std::string& uuid) {
  std::function<void()> stop_work;
  {
    const std::lock_guard guard(lock_);
    const auto at = all_.find(uuid);
    if (at == all_.end()) return fail(errc::not_found, "Operation not found");
    if (at->second.shown.has_ended())
      return fail(errc::bad_request, "Only running operations can be cancelled");
    if (!at->second.shown.may_cancel)
      return fail(errc::bad_request, "This operation can't be cancelled");
    stop_work = at->second.on_cancel;
  }
  change(uuid, [](operation& o) { o.now = op_status::cancelling; });
  if (stop_work) stop_work();
  return ok();
}

void operations::stop(clock::time_point deadline) {
  std::unique_lock guard(lock_);
  stopping_ = true;
  changed_.wait_until(guard, deadline, [&] { return running_ + execs_ == 0; });
}

}  // namespace muster::node
