#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

#include <string>
#include <string_view>
#include <vector>

/// The messages of Incus's migration protocol between two servers, encoded as Protocol Buffers.
namespace muster::workflows::wire {

/// The source's offer of what it has. The answer says which of that to send, and how.
struct offer {
  std::vector<instance_snapshot> snapshots;  ///< in the order of transfer
  unsigned first_id = 0;                     ///< host uid of the root user on the source's disk
  bool runs = false;                         ///< the instance runs: a final pass sends later writes
  bool with_attributes = true;               ///< extended attributes are sent
  bool with_deletions = true;                ///< deletions between snapshots are applied
  bool is_compressed = false;
};
std::string encode(const offer& what);
/// Decodes an offer.
/// @errors errc::bad_request: the message is malformed, or the source reports an error
result<offer> decode_offer(std::string_view message);

/// Encodes and decodes the final result.
/// @errors errc::refused with the other side's message
std::string encode(const status& how);
status decode_end(std::string_view message);

}  // namespace muster::workflows::wire
