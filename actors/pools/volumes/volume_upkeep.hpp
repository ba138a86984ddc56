#pragma once
#include "actors/pools/volumes/volume_files.hpp"
#include "actors/state/volumes.hpp"
#include "storage/owners/settled_clock.hpp"
#include "storage/threads/resource_lock.hpp"

#include <functional>
#include <memory>

/// What is due about the snapshots of custom volumes.
namespace muster::volumes {

/// Whether `snapshots.schedule` wants one in this minute, and this server has not taken it before
/// it was started again. @param began_ms this run
bool is_snapshot_due(const state_view& s, const volume& v, std::uint64_t began_ms,
                     std::uint64_t now_ms);
/// The next one of the schedule. @errors errc::bad_request: the pattern gives no name
result<volume_snapshot> next_snapshot(const state_view& s, const volume& v, std::uint64_t now_ms);
/// Those of a volume whose time is over.
std::vector<volume_snapshot> expired_snapshots(const state_view& s, const volume& v,
                                               const storage::settled_time& now);

using state_now = std::function<std::unique_ptr<state_view>()>;
/// While it is held, no instance that runs has the volume, and nobody else copies or moves it: its
/// record and its snapshots are to be read then. @errors errc::bad_request: one has it
result<volume_lock> take_at_rest(const state_now& now, const state::runs_now& runs,
                                 const std::string& data_dir, const volume& v);
/// Who changes limits of an instance or volume reads them from the state in its turn: so who comes
/// later has a state that is no older. @errors errc::busy
result<storage::resource_lock> take_turn(object_id of);
/// To the size that it has by now. @errors errc::refused: nothing can hold it to that
status hold_to_size(const state_now& now, const std::string& data_dir, const row_key& v);
/// The same of all that an instance has.
void hold_volumes_of(const state_now& now, const std::string& data_dir, const row_key& instance);

}  // namespace muster::volumes
