#pragma once
#include "actors/link/tls/tls_identity.hpp"
#include "actors/vaults/calls.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/placement/placement_messages.hpp"
#include "http/reports/calls.hpp"

/// Writes and reads the replies to calls in the formats of earlier releases.
namespace muster::http {

/// Decodes a reply that earlier releases already sent as Cap'n Proto.
template <class Reply>
status read_encoded(const std::string& bytes, Reply& reply) {
  auto decoded = rpc::message<Reply>::decode(bytes);
  MUSTER_TRY(decoded);
  reply = *std::move(decoded);
  return ok();
}
inline std::string legacy_text(const scheduler::placement& p) {
  return rpc::message<scheduler::placement>::encode(p);
}
inline status read_legacy(const std::string& bytes, scheduler::placement& p) {
  return read_encoded(bytes, p);
}

std::string legacy_text(const workflows::member_load& l);
status read_legacy(const std::string& json, workflows::member_load& l);
std::string legacy_text(const tls::pem_pair& pair);
status read_legacy(const std::string& bytes, tls::pem_pair& pair);
std::string legacy_text(const workflows::saving_outcome& saved);
status read_legacy(const std::string& json, workflows::saving_outcome& saved);
std::string legacy_text(const workflows::calls::cancel_vault_work::reply& jobs);
status read_legacy(const std::string& digits, workflows::calls::cancel_vault_work::reply& jobs);
std::string legacy_text(const rpc::flag& done);
status read_legacy(const std::string& json, rpc::flag& done);
std::string legacy_text(const rpc::query_upload::reply& progress);
status read_legacy(const std::string& json, rpc::query_upload::reply& progress);
std::string legacy_text(const workflows::calls::vm_support& support);
status read_legacy(const std::string& json, workflows::calls::vm_support& support);
std::string legacy_text(const workflows::calls::image_transfers& transfers);
status read_legacy(const std::string& json, workflows::calls::image_transfers& transfers);
std::string legacy_text(const replicas::calls::replica_description& d);
status read_legacy(const std::string& json, replicas::calls::replica_description& d);
std::string legacy_text(const reports::instance_states& states);
status read_legacy(const std::string& json, reports::instance_states& states);
std::string legacy_text(const reports::running_operations& operations);
status read_legacy(const std::string& json, reports::running_operations& operations);
std::string legacy_text(const reports::dhcp_leases& leases);
status read_legacy(const std::string& json, reports::dhcp_leases& leases);

}  // namespace muster::http
