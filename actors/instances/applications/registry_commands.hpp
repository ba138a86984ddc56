#pragma once
#include "actors/instances/container.hpp"

/// Helper commands that convert a registry image to a muster image. The first two run a program
/// with the request's command: see box/external_program.hpp.
namespace muster::instances {

/// Runs skopeo. The option `written` names its output directory.
status run_skopeo(const helper_wish& w);
/// Runs umoci in a sandbox that contains only the option `folder` as /files, with `blobs` mounted
/// at oci/blobs in it. umoci may read and write at most `bytes_max` bytes.
status run_umoci(const helper_wish& w);
/// Writes an image to stdout, built from the root file system in the option `folder` and the
/// options `metadata` and `config`. The command lists directories that the image must contain.
status pack_bundle(const helper_wish& w);

}  // namespace muster::instances
