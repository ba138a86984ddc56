#pragma once
#include <cstdint>
#include <string>

namespace muster::fence {

/// Returns the wall time by which the previous run of this member's daemon had ended, in ms; 0 if
/// that is unknown. Every quorum includes a member of every earlier quorum, so after a power cut of
/// all servers, the latest of these times bounds the last renewal of any lease.
std::uint64_t previous_run_end_ms(const std::string& data_dir);

}  // namespace muster::fence
