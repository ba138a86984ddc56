#pragma once
#include "actors/instances/container.hpp"

/// How an image of a registry becomes one of ours, for helper processes. The first two run a
/// program with the wish's command: see box/outside_program.hpp.
namespace muster::instances {

/// Option `written`: the folder that it writes to.
status run_skopeo(const helper_wish& w);
/// It sees the option `folder` as /files, with `blobs` as oci/blobs in it, and nothing else of this
/// server. It may read and write `bytes_max`.
status run_umoci(const helper_wish& w);
/// An image to descriptor 1: the root in the option `folder`, and the options `metadata` and
/// `config`. The command names folders that it is to have.
status pack_bundle(const helper_wish& w);

}  // namespace muster::instances
