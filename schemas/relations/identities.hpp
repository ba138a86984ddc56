#pragma once
#include "schemas/basic/text_rules.hpp"
#include "schemas/relations/references.hpp"

/// The identifiers by which an instance is known on networks, across all projects.
namespace muster {

inline target by_uuid(std::string_view uuid) { return {table::instance, "/" + std::string(uuid)}; }
/// Returns the index key of a DNS name. DNS is case-insensitive.
inline target by_dns_name(std::string_view name) {
  return {table::instance, "." + text_rules::lower(name)};
}
/// Returns the index key of a NIC's MAC address on a network or host interface.
inline target by_hwaddr(std::string_view link, std::string_view address) {
  return by_address(link, text_rules::lower(address));
}
/// Returns the record header for a copy of the object `of`. The copy keeps the creation time.
inline record_head head_of_copy(const object& of) {
  record_head head;
  head.created_ms = head_of(of).created_ms;
  return head;
}
/// The prefix of the MAC addresses that the server generates.
constexpr const char* generated_mac_prefix = "10:66:6a:";

}  // namespace muster
