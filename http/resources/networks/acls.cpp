#include "actors/state/networks/acls.hpp"

#include "actors/networks/logs/log_files.hpp"
#include "actors/node/node.hpp"
#include "http/reports/calls.hpp"
#include "http/resources/networks/named_objects.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

/// The routes for network ACLs and address sets.
namespace muster::http {

namespace {

constexpr std::pair<const char*, std::string acl_rule::*> rule_fields[]{
    {"action", &acl_rule::action},           {"source", &acl_rule::source},
    {"destination", &acl_rule::destination}, {"protocol", &acl_rule::protocol},
    {"source_port", &acl_rule::source_port}, {"destination_port", &acl_rule::destination_port},
    {"icmp_type", &acl_rule::icmp_type},     {"icmp_code", &acl_rule::icmp_code},
    {"description", &acl_rule::description}, {"state", &acl_rule::state}};

void write_rules(json_writer& w, const char* name, const std::vector<acl_rule>& rules) {
  w.key(name).begin_array();
  for (const auto& r : rules) {
    w.begin_object();
    for (const auto& [field, value] : rule_fields)
      if (!(r.*value).empty() || value == &acl_rule::action || value == &acl_rule::state)
        w.field(field, r.*value);
    w.end_object();
  }
  w.end_array();
}

/// Removes the blanks around the commas of a list, so that rules that differ only in blanks compare
/// equal.
std::string without_blanks(const std::string& list) {
  std::string all;
  for (const auto& one : units::words(list)) all += (all.empty() ? "" : ",") + one;
  return all;
}

std::vector<acl_rule> read_rules(const json_object& body, const char* name) {
  std::vector<acl_rule> all;
  for (const auto& one : body.objects(name).value_or(std::vector<json_object>{})) {
    acl_rule r;
    for (const auto& [field, value] : rule_fields) r.*value = one.text(field);
    for (auto* list : {&r.source, &r.destination, &r.source_port, &r.destination_port})
      *list = without_blanks(*list);
    if (r.state.empty()) r.state = "enabled";
    all.push_back(std::move(r));
  }
  return all;
}

void write_users(json_writer& w, const state_view& s, const std::vector<object>& users,
                 project_id home, const caller& who) {
  std::vector<std::string> urls;
  urls.reserve(users.size());
  for (const auto& one : users) urls.push_back(state::path_of(s, one));
  w.field("used_by", who.seen_of(std::move(urls))).field("project", project_name(s, home));
}

result<object_scope> scope_of_rules(const state_view& s, const request& r) {
  return scope_in_project(s, r, "networks");
}

const object_kind<network_acl> acl_kind{
    .title = "Network ACL",
    .scope = scope_of_rules,
    .write =
        [](json_writer& w, const network_acl& acl) {
          write_rules(w, "ingress", acl.ingress);
          write_rules(w, "egress", acl.egress);
        },
    .read =
        [](const json_object& body, network_acl& acl, bool) {
          acl.ingress = read_rules(body, "ingress");
          acl.egress = read_rules(body, "egress");
        },
    .write_more =
        [](json_writer& w, const state_view& s, const network_acl& acl, const caller& who) {
          write_users(w, s, state::users_of_acl(s, acl), acl.head.project, who);
        }};

const object_kind<address_set> set_kind{
    .title = "Network address set",
    .scope = scope_of_rules,
    .write = [](json_writer& w, const address_set& set) { w.field("addresses", set.addresses); },
    .read =
        [](const json_object& body, address_set& set, bool keeps_omitted) {
          if (!keeps_omitted || body.has("addresses"))
            set.addresses = body.list("addresses").value_or(std::vector<std::string>{});
        },
    .write_more =
        [](json_writer& w, const state_view& s, const address_set& set, const caller& who) {
          write_users(w, s, state::users_of_set(s, set), set.head.project, who);
        }};

/// Responds with an ACL's log.
response show_log(api& a, const request& r, const state_view& s) {
  const auto at = scope_of_rules(s, r);
  const auto name = r.found.at("name");
  const auto id = at ? s.find(table::network_acl, at->within, name) : std::nullopt;
  if (!id) return error(404, "Network ACL not found");
  auto text = networks::read_acl_log(a.server().data_dir(), at->within, *id);
  for (const auto& more :
       a.work().query_others(s, reports::read_acl_log{api::project_asked(r), name}))
    text += more.data;
  std::vector<std::string> lines;
  for (std::size_t at_line = 0; at_line < text.size();) {
    const auto end = std::min(text.find('\n', at_line), text.size() - 1);
    lines.push_back(text.substr(at_line, end + 1 - at_line));
    at_line = end + 1;
  }
  // Each line begins with its timestamp, so this sorts by time.
  std::stable_sort(lines.begin(), lines.end());
  response out;
  out.content_type = "application/octet-stream";
  for (const auto& line : lines) out.body += line;
  return out;
}

}  // namespace

void add_acl_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/network-acls/{name}/log",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               return show_log(a, r, s);
             }));
  a.calls().on<reports::read_acl_log>([&a](const rpc::incoming&, const reports::read_acl_log& r) {
    request of_project;
    of_project.query["project"] = r.project;
    const auto view = a.server().local_view();
    const auto at = scope_of_rules(*view, of_project);
    const auto id = at ? view->find(table::network_acl, at->within, r.acl) : std::nullopt;
    return rpc::bulk{id ? networks::read_acl_log(a.server().data_dir(), at->within, *id) : ""};
  });
  add_named_objects(routes, a, acl_kind, "/1.0/network-acls");
  add_named_objects(routes, a, set_kind, "/1.0/network-address-sets");
}

}  // namespace muster::http
