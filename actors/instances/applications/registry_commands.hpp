#pragma once
#include "actors/instances/container.hpp"

/// Commands of the helper process that convert a registry image to a muster image. `run_skopeo` and
/// `run_umoci` pass `w.command` as arguments to their program: see box/external_program.hpp.
namespace muster::instances {

/// Runs skopeo. The option `written` names its output directory.
status run_skopeo(const helper_wish& w);
/// Runs umoci in a sandbox. The sandbox shows only two directories, which options of `w` name:
/// `folder` at /files, and `blobs` at /files/oci/blobs. umoci may read and write at most
/// `bytes_max` bytes.
status run_umoci(const helper_wish& w);
/// Writes an image to stdout, built from the root file system in the option `folder` and the
/// options `metadata` and `config`. `w.command` lists directories that the image must contain.
status pack_bundle(const helper_wish& w);

}  // namespace muster::instances
