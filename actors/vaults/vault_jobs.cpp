#include "actors/vaults/vault_jobs.hpp"

#include "actors/vaults/calls.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/threads/tasks.hpp"

#include <sstream>

namespace muster::workflows {

vault_job::vault_job(const context& ctx, caller by, object_id vault_id, std::string id)
    : ctx_(ctx),
      by_(std::move(by)),
      id_(std::move(id)),
      registered_(ctx.vault_jobs().add(vault_id, id_)) {}

vault_job::vault_job(const context& ctx, caller by, object_id vault_id,
                     node::operations::handle& operation)
    : vault_job(ctx, std::move(by), vault_id, operation.uuid()) {
  operation_ = &operation;
}

vault_job::~vault_job() { ctx_.vault_jobs().remove(registered_.number); }

void vault_job::belongs_to(object_id vault_id) const {
  ctx_.vault_jobs().assign(registered_.number, vault_id);
}

status vault_job::check() const {
  if (registered_.cancelled.stop_requested() || (operation_ && operation_->is_cancelled()))
    return fail(errc::refused, "The operation was cancelled");
  return ok();
}

repository vault_job::open(const vault& v) const {
  return {ctx_.server().data_dir(), v, [this] { return check(); }};
}

void vault_job::add_output(const std::string& lines) const {
  constexpr std::size_t lines_max = 1000;
  const std::lock_guard guard(lock_);
  std::istringstream text(lines);
  for (std::string line; std::getline(text, line);) {
    if (lines_.size() == lines_max) {
      lines_.erase(lines_.begin());
      ++dropped_lines_;
    }
    lines_.push_back(line);
  }
  publish();
}

void vault_job::progress(const std::string& step, std::size_t number, std::size_t count) const {
  const std::lock_guard guard(lock_);
  progress_ = step + " (" + std::to_string(number) + " of " + std::to_string(count) + ")";
  publish();
}

void vault_job::publish() const {
  if (!operation_) return;
  json_writer w;
  w.begin_object().field("told", lines_).field("before", dropped_lines_);
  operation_->set_metadata(w.field("vault_progress", progress_).end_object().take());
}

result<storage::resource_lock> vault_job::lock(storage::lock_kind kind,
                                               const std::vector<std::string>& any_of,
                                               clock::time_point deadline) const {
  for (;;) {
    MUSTER_TRY(check());
    for (const auto& resource : any_of)
      if (auto free = storage::resource_lock::if_free(kind, resource)) return free;
    storage::resource_lock first(kind, any_of.front(),
                                 std::min(deadline, clock::now() + std::chrono::milliseconds(200)));
    if (first) return first;
    if (clock::now() >= deadline) return first.error();
  }
}

result<std::size_t> cancel_vault_jobs(const context& ctx, const caller& by, object_id vault_id,
                                      const std::string& id) {
  auto count = ctx.vault_jobs().cancel(vault_id, id);
  std::string failed;
  for (const auto& m : ctx.others_online(*ctx.server().local_view())) {
    const auto answer = ctx.peers().call(by, m, calls::cancel_vault_work{{vault_id, id}},
                                         {std::chrono::seconds(5)});
    if (answer)
      count += answer->cancelled;
    else
      failed = "Failed to cancel the vault's work on " + m.name + ": " + answer.error().detail;
  }
  return failed.empty() ? result<std::size_t>(count) : fail(errc::unavailable, failed);
}

result<node::operation> begin_vault_job(const context& ctx, const caller& by, node::operation what,
                                        object_id vault_id,
                                        std::function<status(const vault_job&)> work) {
  what.may_cancel = true;
  return ctx.begin(std::move(what), [&ctx, by, vault_id,
                                     work = std::move(work)](node::operations::handle& operation) {
    const vault_job job(ctx, by, vault_id, operation);
    auto done = storage::start_task("vault job " + job.id(), [&] { return work(job); });
    // Forward a cancellation to the other members repeatedly, because a member may receive its
    // share of the job only after the cancellation.
    while (!done.wait_for(std::chrono::milliseconds(500)))
      if (vault_id && !job.check())
        ignore_error(cancel_vault_jobs(ctx, by, vault_id, job.id()),
                     "the request is repeated until the job has ended");
    return done.get();
  });
}

}  // namespace muster::workflows
