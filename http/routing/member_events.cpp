#include "http/routing/member_events.hpp"

#include "actors/node/node.hpp"
#include "actors/node/runtime.hpp"
#include "http/routing/api.hpp"
#include "schemas/features.hpp"

namespace muster::http {

namespace {

bool all_members_read_typed_events(const node::node& server) {
  const auto running = server.now();
  return running && supports((*running)->facts()->level, feature::typed_calls);
}

blob encode_member_event(const reports::member_event& e) {
  return blob::copy_of(rpc::message<reports::member_event>::encode(e));
}

/// Below format level 12, a member may run a release whose event hub does not subscribe.
void send_typed_event(const node::node& server, const reports::member_event& e) {
  const auto running = server.now();
  if (!running) return;
  if (supports((*running)->facts()->level, feature::event_hubs))
    (*running)->publish_event(encode_member_event(e));
  else
    server.tell_others(codec::member_event{encode_member_event(e)});
}

received_event as_received(const reports::operation_update& u) {
  node::operation o;
  o.uuid = u.uuid;
  o.kind = static_cast<node::op_class>(u.kind);
  o.description = u.description;
  o.project = u.project;
  o.location = u.location;
  o.created_ms = u.created_ms;
  o.updated_ms = u.updated_ms;
  o.now = static_cast<node::op_status>(u.status_code);
  for (const auto& one : u.resources) o.resources[one.kind] = one.urls;
  o.metadata_json = u.metadata_json;
  o.may_cancel = u.may_cancel;
  o.error = u.error;
  return {{events::kind::operation, u.project}, render::operation_event(o, o.location), o};
}

received_event as_received(const reports::audited_action& a) {
  event e;
  e.head.created_ms = a.time_ms;
  e.action = a.action;
  e.project = a.project;
  e.source = a.source;
  e.context = a.context;
  e.who = {a.username, a.protocol, a.address};
  return {{events::kind::lifecycle, a.project}, render::event(e, a.location)};
}

received_event as_received(const reports::logged_line& line) {
  if (line.is_acl)
    return {{events::kind::acl, {}}, render::acl_event(line.text, line.location, line.time_ms)};
  return {{events::kind::logging, {}},
          render::log_event(line.level, line.text, {}, line.location, line.time_ms)};
}

}  // namespace

void send_to_members(const node::node& server, const node::operation& o) {
  if (!all_members_read_typed_events(server))
    return server.tell_others(codec::operation_event{render::operation_event(o, o.location)});
  reports::operation_update update{o.uuid,
                                   static_cast<std::uint32_t>(o.kind),
                                   o.description,
                                   o.project,
                                   o.location,
                                   o.created_ms,
                                   o.updated_ms,
                                   static_cast<std::uint32_t>(o.now),
                                   {},
                                   o.metadata_json,
                                   o.may_cancel,
                                   o.error};
  for (const auto& [kind, urls] : o.resources) update.resources.push_back({kind, urls});
  send_typed_event(server, update);
}

void send_to_members(const node::node& server, const event& e, const std::string& location) {
  if (!all_members_read_typed_events(server))
    return server.tell_others(codec::operation_event{render::event(e, location)});
  send_typed_event(
      server, reports::audited_action{e.head.created_ms, e.action, e.project, e.source, e.context,
                                      e.who.username, e.who.protocol, e.who.address, location});
}

void send_to_members(const node::node& server, const reports::logged_line& line) {
  if (const auto running = server.now()) (*running)->publish_event(encode_member_event(line));
}

result<received_event> decode_member_event(const codec::link_body& body) {
  if (const auto* typed = std::get_if<codec::member_event>(&body)) {
    const auto e = rpc::message<reports::member_event>::decode(typed->event.bytes());
    MUSTER_TRY(e);
    return std::visit([](const auto& one) { return as_received(one); }, *e);
  }
  const auto& json = std::get<codec::operation_event>(body).json;
  const auto document = json_object::parse(json, json.size());
  MUSTER_TRY(document);
  const auto project = document->text("project");
  if (document->text("type") == "lifecycle")
    return received_event{{events::kind::lifecycle, project}, json};
  return received_event{{events::kind::operation, project}, json, operation_in(*document, project)};
}

node::operation operation_in(const json_object& document, const std::string& project) {
  const auto fields = document.object("metadata");
  node::operation o;
  o.uuid = fields.text("id");
  o.kind = fields.text("class") == "websocket" ? node::op_class::websocket : node::op_class::task;
  o.description = fields.text("description");
  o.project = project;
  o.location = fields.text("location");
  o.created_ms = node::ms_of_rfc3339(fields.text("created_at")).value_or(0);
  o.updated_ms = node::ms_of_rfc3339(fields.text("updated_at")).value_or(0);
  o.now = static_cast<node::op_status>(fields.number("status_code"));
  return o;
}

}  // namespace muster::http
