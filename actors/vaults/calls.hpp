#pragma once
#include "actors/rpc/call.hpp"
#include "actors/vaults/restic.hpp"
#include "actors/vaults/restore_request.hpp"

/// The calls by which the member that runs a backup or a restore delegates work.
namespace muster::workflows::calls {

/// A vault, and the job that the work belongs to.
struct vault_job_ref {
  object_id vault{};
  std::string job{};
};
/// Backs up an instance or a volume: see `save_locally`.
struct save_to_vault {
  using reply = saving_outcome;
  vault_job_ref part_of{};
  rpc::object_ref of{};
  bool is_volume = false;
  bool waits = false;
  std::uint64_t after_ms = 0;
};
struct check_backup {
  vault_job_ref part_of{};
  std::string id{};
};
/// The reply is the report for the user.
struct restore_from_vault {
  using reply = rpc::bulk;
  vault_job_ref part_of{};
  restore_request step{};
};
/// Cancels the job, or all jobs of the vault if the job's id is empty.
struct cancel_vault_work {
  struct reply {
    std::uint64_t cancelled = 0;
  };
  vault_job_ref part_of{};
};

}  // namespace muster::workflows::calls
