#pragma once
#include "storage/instances/container_files.hpp"
#include "tools/box/files/mounts.hpp"

/// Creates and mounts the root file systems of instances.
namespace muster::instances {

/// Returns the root of the instance's unpacked image.
std::string lower_of(const container& c);
/// Returns the directory with the instance's own files.
/// @errors errc::refused: the files are not on this member
result<std::string> find_tree(const container& c, layout how);
/// Mounts the root file system, with owners shifted by `ids`, and returns its path. Needs root.
result<std::string> lay_out(const container& c, layout how, const id_range& ids);
/// Mounts the root file system read-only in this process's mount namespace, and returns its path.
/// The instance may be running.
result<std::string> show_tree(const container& c, layout how, const id_range& ids);
/// Tests whether overlays can be mounted on the file system of an instance's directory.
/// @errors errc::refused: the test could not be run
result<layout> possible_layout(const std::string& directory);
/// Creates the instance's first root file system as a full copy of its image.
status copy_files(const container& c, const std::function<void()>& tell);
/// Creates the tree `c.tree` with a fresh root file system.
status begin_tree(const container& c, layout how, const std::function<void()>& tell);

}  // namespace muster::instances
