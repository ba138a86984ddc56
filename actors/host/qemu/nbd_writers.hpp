#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

#include <memory>

/// Keeps writable NBD sessions and moves of the same disk apart, because a move would lose the
/// later writes. Thread-safe.
namespace muster::instances::vms {

/// Records a writer of the VM or volume for as long as `session` exists. @errors errc::busy
status add_nbd_writer(object_id of, const std::shared_ptr<void>& session);
/// Bars writers for as long as the returned token exists. @errors errc::busy
result<std::shared_ptr<void>> exclude_nbd_writers(const std::vector<object_id>& all);

}  // namespace muster::instances::vms
