#pragma once
#include "actors/instances/container.hpp"

namespace muster::instances {

/// Paths that exist only for the helper and its restic, so files have the same path in each backup.
inline constexpr const char* restic_files = "/run/muster-vault/files";
inline constexpr const char* restic_secrets = "/run/muster-vault/secrets";

/// Runs restic, for a helper process: see box/external_program.hpp. The wish has its arguments and
/// environment. Options say what it finds in `restic_files`, with owners as a container sees them:
///
///   text:NAME    a file with this content        secret:NAME  the same in `restic_secrets`
///   show:NAME    a folder, to be read            fill:NAME    an empty one, to be written
///   below        an unpacked image: `show:rootfs` is what a container has written over it
///   root         a new folder, in which `rootfs` comes to lie as the wish's container is to have
///                it
///   written      another folder that it writes to
///   sparse       zeros in the files that it writes become holes
///   discard      its standard output is dropped
status run_restic(const helper_wish& w);

}  // namespace muster::instances
