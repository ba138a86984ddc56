#pragma once
#include "actors/rpc/call.hpp"
#include "actors/usage/series.hpp"
#include "schemas/json/json_writer.hpp"

/// The calls by which a member collects the other members' parts of an API response. A field `json`
/// holds a document of the public API.
namespace muster::http::reports {

struct instance_state {
  object_id of{};
  std::string json{};
};
struct instance_states {
  std::vector<instance_state> all{};
};
struct list_instance_states {
  using reply = instance_states;
  object_id only{};  ///< unset for all instances of the member
};
struct running_operation {
  std::string uuid{};
  std::string project{};
  std::string json{};
};
struct running_operations {
  std::vector<running_operation> all{};
};
struct list_operations {
  using reply = running_operations;
};
struct operation_resources {
  std::string kind{};
  std::vector<std::string> urls{};
};
/// The public fields of a `node::operation`.
struct operation_update {
  std::string uuid{};
  std::uint32_t kind = 0;
  std::string description{};
  std::string project{};
  std::string location{};
  std::uint64_t created_ms = 0;
  std::uint64_t updated_ms = 0;
  std::uint32_t status_code = 0;
  std::vector<operation_resources> resources{};
  std::string metadata_json{};
  bool may_cancel = false;
  std::string error{};
};
struct audited_action {
  std::uint64_t time_ms = 0;
  std::string action{};
  std::string project{};
  std::string source{};
  string_map context{};
  std::string username{};
  std::string protocol{};
  std::string address{};
  std::string location{};
};
struct logged_line {
  std::uint64_t time_ms = 0;
  std::string level{};
  std::string text{};
  std::string location{};
  bool is_acl = false;  ///< a line of the syslog socket, which names its level itself
};
using member_event = std::variant<operation_update, audited_action, logged_line>;
struct dhcp_lease {
  std::string hostname{};
  std::string hwaddr{};
  std::string address{};
  std::string type{};
  std::string location{};
};
struct dhcp_leases {
  std::vector<dhcp_lease> all{};
};
struct list_leases {
  using reply = dhcp_leases;
  std::string project{};
  std::string network{};
};
struct read_acl_log {
  using reply = rpc::bulk;
  std::string project{};
  std::string acl{};
};
/// Asks for the member's part of `GET /internal/deleted`.
struct list_deleted {
  using reply = rpc::bulk;
};
/// Asks for the member's part of the cluster overview.
struct report_member {
  using reply = rpc::bulk;
};
/// Asks for the response to `GET /1.0/cluster/members/{name}/state` about the member itself.
struct report_host_state {
  using reply = rpc::bulk;
  std::string name{};
};
/// Asks for the response to `GET /1.0/resources`.
struct report_host_resources {
  using reply = rpc::bulk;
};
/// For the leader: asks for the response to `GET /1.0/cluster/overview`.
struct report_overview {
  using reply = rpc::bulk;
  bool is_summary = false;
};
struct usage_history {
  std::vector<usage::point> points{};
  std::string problem{};  ///< why the member records no new points
};
struct read_usage {
  using reply = usage_history;
  std::string period{};
  std::uint64_t subject_id = 0;
};

/// Writes a lease as the public API shows it.
void write_lease(json_writer& w, const dhcp_lease& lease);

}  // namespace muster::http::reports
