#pragma once
#include "actors/rpc/handlers.hpp"
#include "actors/vaults/calls.hpp"
#include "actors/vaults/vault_jobs.hpp"

/// One member's share of a vault job. All functions block the calling thread.
namespace muster::workflows {

inline constexpr auto vault_work_max = std::chrono::hours(60);

result<saving_outcome> do_vault_work(const context& ctx, const vault_job& job,
                                     const calls::save_to_vault& r);
status do_vault_work(const context& ctx, const vault_job& job, const calls::check_backup& r);
result<rpc::bulk> do_vault_work(const context& ctx, const vault_job& job,
                                const calls::restore_from_vault& r);

/// Asks a member, possibly this member, to do a backup, check or restore.
template <class Request>
result<rpc::reply_of<Request>> request_vault_work(const context& ctx, const vault_job& job,
                                                  const member& who, const Request& request) {
  if (who.id() == ctx.server().self()) return do_vault_work(ctx, job, request);
  return ctx.peers().call(job.by(), who, request, {vault_work_max});
}

void add_vault_call_handlers(rpc::handlers& to, const context& ctx);

}  // namespace muster::workflows
