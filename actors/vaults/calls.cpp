#include "actors/vaults/calls.hpp"

#include "actors/rpc/message_codec.hpp"

#include <schemas/calls/vaults.capnp.h>

MUSTER_PART(workflows::calls::vault_job_ref, (vault, Vault), (job, Job))
MUSTER_PART(workflows::name_mapping, (names, Names))
MUSTER_PART(workflows::restore_request, (id, Id), (time_ms, TimeMs), (origin, Origin),
            (volume, Volume), (project, Project), (name, Name), (pools, Pools),
            (networks, Networks), (is_copy, Copy), (copies_volumes, CopiesVolumes),
            (is_one_of_many, OneOfMany), (starts, Starts), (ignores_space, IgnoresSpace),
            (is_dry_run, DryRun), (step, Step))
MUSTER_MESSAGE(workflows::saving_outcome, SavingOutcome, (id, Id), (bytes, Bytes),
               (time_ms, TimeMs), (error, Error))
MUSTER_MESSAGE(workflows::calls::save_to_vault, SaveToVault, (part_of, PartOf), (of, Of),
               (is_volume, Volume), (waits, Waits), (after_ms, AfterMs))
MUSTER_MESSAGE(workflows::calls::check_backup, CheckBackup, (part_of, PartOf), (id, Id))
MUSTER_MESSAGE(workflows::calls::restore_from_vault, RestoreFromVault, (part_of, PartOf),
               (step, Step))
MUSTER_MESSAGE(workflows::calls::cancel_vault_work::reply, CancelledVaultWork,
               (cancelled, Cancelled))
MUSTER_MESSAGE(workflows::calls::cancel_vault_work, CancelVaultWork, (part_of, PartOf))
