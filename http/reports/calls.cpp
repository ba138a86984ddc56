#include "http/reports/calls.hpp"

#include "actors/rpc/message_codec.hpp"

#include <schemas/calls/reports.capnp.h>

MUSTER_PART(http::reports::instance_state, (of, Of), (json, Json))
MUSTER_MESSAGE(http::reports::instance_states, InstanceStates, (all, All))
MUSTER_MESSAGE(http::reports::list_instance_states, ListInstanceStates, (only, Only))
MUSTER_PART(http::reports::running_operation, (uuid, Uuid), (project, Project), (json, Json))
MUSTER_MESSAGE(http::reports::running_operations, RunningOperations, (all, All))
MUSTER_MESSAGE(http::reports::list_operations, ListOperations)
MUSTER_PART(http::reports::dhcp_lease, (hostname, Hostname), (hwaddr, Hwaddr), (address, Address),
            (type, Type), (location, Location))
MUSTER_MESSAGE(http::reports::dhcp_leases, DhcpLeases, (all, All))
MUSTER_MESSAGE(http::reports::list_leases, ListLeases, (project, Project), (network, Network))
MUSTER_MESSAGE(http::reports::read_acl_log, ReadAclLog, (project, Project), (acl, Acl))
MUSTER_MESSAGE(http::reports::list_deleted, ListDeleted)
MUSTER_MESSAGE(http::reports::report_member, ReportMember)
MUSTER_MESSAGE(http::reports::report_host_state, ReportHostState, (name, Name))
MUSTER_MESSAGE(http::reports::report_host_resources, ReportHostResources)
MUSTER_MESSAGE(http::reports::report_overview, ReportOverview, (is_summary, IsSummary))
MUSTER_PART(usage::point, (subject, Subject), (time_s, TimeS), (cpu, Cpu), (memory, Memory),
            (disk_read, DiskRead), (disk_written, DiskWritten), (network_received, NetworkReceived),
            (network_sent, NetworkSent))
MUSTER_MESSAGE(http::reports::usage_history, UsageHistory, (points, Points), (problem, Problem))
MUSTER_MESSAGE(http::reports::read_usage, ReadUsage, (period, Period), (subject_id, SubjectId))

MUSTER_PART(http::reports::operation_resources, (kind, Kind), (urls, Urls))
namespace muster::codec::detail {
MUSTER_ALTERNATIVE(http::reports::operation_update, Operation, (uuid, Uuid), (kind, Kind),
                   (description, Description), (project, Project), (location, Location),
                   (created_ms, CreatedMs), (updated_ms, UpdatedMs), (status_code, StatusCode),
                   (resources, Resources), (metadata_json, MetadataJson), (may_cancel, MayCancel),
                   (error, Error))
MUSTER_ALTERNATIVE(http::reports::audited_action, Action, (time_ms, TimeMs), (action, Action),
                   (project, Project), (source, Source), (context, Context), (username, Username),
                   (protocol, Protocol), (address, Address), (location, Location))
MUSTER_ALTERNATIVE(http::reports::logged_line, Line, (time_ms, TimeMs), (level, Level),
                   (text, Text), (location, Location), (is_acl, IsAcl))
}  // namespace muster::codec::detail
MUSTER_ROOT(http::reports::member_event, MemberEvent)

void muster::http::reports::write_lease(json_writer& w, const dhcp_lease& lease) {
  w.begin_object().field("hostname", lease.hostname).field("hwaddr", lease.hwaddr);
  w.field("address", lease.address).field("type", lease.type).field("location", lease.location);
  w.end_object();
}
