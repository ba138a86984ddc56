#pragma once
#include "actors/reconcile/driver.hpp"
#include "storage/disk/disk_room.hpp"

#include <functional>
#include <string>

namespace muster::keeper {

constexpr value_kind absolute_path{"string", [](std::string_view v) { return v.starts_with('/'); }};

/// Where a pool is found on every server: a folder, a mount, or a link to its source.
std::string pool_place(const std::string& data_dir, const std::string& pool);
/// Returns the size and usage of a pool, or nothing if the pool is not set up on this server.
std::optional<storage::disk_space> space_of_pool(const std::string& data_dir,
                                                 const std::string& pool);
/// Where it comes from. @param own what is chosen if nothing is asked for, below the data
/// directory: it moves with that one, whatever was noted.
std::string source_of(const pool_request& w, const std::string& own);
/// Links the place to the source. @errors errc::refused if something else is there.
status link_place(const std::string& place, const std::string& source);

/// The folder is, and stays, the pool of this data directory: it bears its mark from then on. One
/// without a mark is taken if it was the pool before there were marks, or holds nothing yet, or
/// what a pool holds. @param is_own it is a part of the data directory
/// @errors errc::refused: it is another's or another pool, or somebody's files, or its disk is not
/// mounted
status claim_pool(const pool_request& w, const std::string& folder, bool is_own);
/// Another pool over the same folder; empty: there is none.
std::string shares_with(const pool_request& w, const std::string& folder);
/// @errors errc::refused if something lies there that no pool has
status check_no_strangers(const std::string& place);
/// Whether it can be missing, as a disk that is not mounted can be.
bool is_apart(const std::string& place);
/// A file system of its own is mounted there.
bool is_mount_point(const std::string& place);
/// Removes the images, and the trash that the server's own trash cannot take. The pool's mark and
/// foreign files stay.
/// @errors errc::refused if there are instances or volumes; errc::busy if those are about to be
/// discarded
status empty_pool(const std::string& data_dir, const std::string& place);
/// Repeats `unmount` for a few seconds while it fails, because the monitor or the file server of an
/// instance that was just deleted may still use the pool.
status unmount_when_idle(const std::function<status()>& unmount);

}  // namespace muster::keeper
