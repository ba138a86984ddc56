#pragma once
#include "actors/instances/container.hpp"

namespace muster::instances {

/// Paths that exist only in the mount namespace of the helper process that runs restic, so that
/// files have the same path in each backup.
inline constexpr const char* restic_files = "/run/muster-vault/files";
inline constexpr const char* restic_secrets = "/run/muster-vault/secrets";

/// Runs restic in a helper process: see box/external_program.hpp. `w` has restic's arguments and
/// environment. The options of `w` define what restic finds in `restic_files`, with file owners as
/// a container sees them:
///
/// - text:NAME: a file with this content
/// - secret:NAME: a file with this content, but in `restic_secrets`
/// - show:NAME: a directory that restic reads
/// - fill:NAME: an empty directory that restic writes to
/// - below: an unpacked image, the lower layer of an overlay whose upper layer is `show:rootfs`
/// - root: a new directory, in which `rootfs` is restored with the owners that the container needs
/// - written: another directory that restic writes to
/// - sparse: zeros in the files that restic writes become holes
/// - discard: restic's standard output is dropped
status run_restic(const helper_wish& w);

}  // namespace muster::instances
