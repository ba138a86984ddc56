#include "actors/vaults/vault_work.hpp"

#include "actors/vaults/restoring.hpp"
#include "actors/vaults/saving.hpp"
#include "actors/vaults/vault_runs.hpp"

namespace muster::workflows {

result<saving_outcome> do_vault_work(const context& ctx, const vault_job& job,
                                     const calls::save_to_vault& r) {
  const auto v = current_vault(ctx, r.part_of.vault);
  MUSTER_TRY(v);
  return save_locally(ctx, job, *v,
                      {r.is_volume ? table::volume : table::instance, r.of.project, r.of.id},
                      r.waits, r.after_ms);
}

status do_vault_work(const context& ctx, const vault_job& job, const calls::check_backup& r) {
  const auto v = current_vault(ctx, r.part_of.vault);
  return v ? job.open(*v).check(r.id) : v.error();
}

result<rpc::bulk> do_vault_work(const context& ctx, const vault_job& job,
                                const calls::restore_from_vault& r) {
  const auto v = current_vault(ctx, r.part_of.vault);
  return v ? rpc::as_bulk(restore_locally(ctx, job, *v, r.step)) : v.error();
}

void add_vault_call_handlers(rpc::handlers& to, const context& ctx) {
  to.on_each<calls::save_to_vault, calls::check_backup, calls::restore_from_vault>(
      [&ctx](const rpc::incoming& from, const auto& r) {
        return do_vault_work(ctx, vault_job(ctx, from.by, r.part_of.vault, r.part_of.job), r);
      });
  to.on<calls::cancel_vault_work>([&ctx](const rpc::incoming&, const calls::cancel_vault_work& r) {
    return calls::cancel_vault_work::reply{ctx.vault_jobs().cancel(r.part_of.vault, r.part_of.job)};
  });
}

}  // namespace muster::workflows
