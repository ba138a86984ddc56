#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

#include <string>
#include <string_view>
#include <vector>

/// The messages of Incus's migration protocol between two servers, encoded as Protocol Buffers.
namespace muster::workflows::wire {

/// The migration header, in which the source offers its snapshots and rsync features. The target
/// answers with the same structure, to say which snapshots to send and how.
struct offer {
  std::vector<instance_snapshot> snapshots;  ///< in the order of transfer
  unsigned first_id = 0;                     ///< host uid of the root user on the source's disk
  /// Whether the instance is running, so that a final pass sends its later writes.
  bool runs = false;
  bool with_attributes = true;  ///< whether extended attributes are sent
  bool with_deletions = true;   ///< whether deletions between snapshots are applied
  bool is_compressed = false;
  /// Whether the files are those of a VM in muster's layout. Incus neither sends nor repeats this
  /// field.
  bool is_vm = false;
  bool has_memory = false;  ///< the VM continues from the saved memory among its files
  /// Whether rsync keeps hard links. Incus and earlier releases neither send nor repeat this field.
  bool with_hard_links = true;
};
std::string encode(const offer& what);
/// Decodes an offer.
/// @errors errc::bad_request: the message is malformed, or the source reports an error
result<offer> decode_offer(std::string_view message);

/// Encodes the final result of a migration. `decode_result` decodes that message, and returns
/// errc::refused with the other side's error text if the migration failed.
std::string encode(const status& how);
status decode_result(std::string_view message);

}  // namespace muster::workflows::wire
