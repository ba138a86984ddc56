#include "actors/host/qemu/nvram.hpp"

#include "actors/node/node.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/resources.hpp"
#include "schemas/projects.hpp"

/// The routes for the UEFI variables of VMs, and for repair actions.
namespace muster::http {

namespace {

using instances::vms::nvram;
using instances::vms::uefi_variable;
using uefi_variables = std::vector<uefi_variable>;

constexpr const char* raw_variable_type = "application/octet-stream";

/// Answers with the NVRAM of the request's VM. Runs in the instance's queue, so the VM cannot start
/// or move meanwhile.
response with_nvram(api& a, const request& r,
                    const std::function<response(const request&, const nvram&)>& answer) {
  return at_owner(a, r, "Instance not found", [&](const state_view&, const instance& i) {
    if (!is_machine(i))
      return error(400, "NVRAM operations are only supported for virtual machines");
    const auto out = std::make_shared<response>();
    const auto work = [&a, r, answer, out, key = key_of(i)]() -> status {
      const auto s = a.server().local_view();
      const auto now = s->row<instance>(key.project, key.id);
      if (!now) return fail(errc::not_found, "Instance not found");
      if (r.method != "GET" &&
          (a.drivers().processes->pid_of(key.id) != 0 || instances::vms::has_saved_state(*now)))
        return fail(errc::bad_request,
                    "UEFI variables cannot be modified while the VM runs or has saved memory: stop "
                    "it first, without --stateful");
      const auto c = instances::container_of(*s, *now, a.server().data_dir());
      const auto active = a.drivers().store->activate_root(c);
      const auto store = active ? nvram::of(c) : active.error();
      MUSTER_TRY(store);
      *out = answer(r, *store);
      return ok();
    };
    const auto done = a.order(r, key_of(i), instances::orders::run_frozen{work, {}, false});
    return done ? *out : error(done.error());
  });
}

/// Returns the variables that match the GUID and the name in the request's path.
result<uefi_variables> requested_variables(const request& r, const nvram& store) {
  auto all = store.variables();
  if (all)
    std::erase_if(*all, [&](const uefi_variable& one) {
      return (r.found.contains("guid") && one.guid != text_rules::lower(r.found.at("guid"))) ||
             (r.found.contains("variable") && one.name != r.found.at("variable"));
    });
  return all;
}

std::string nvram_url(const request& r, const std::string& guid, const std::string& name = {}) {
  const auto project = api::project_asked(r);
  return "/1.0/instances/" + percent_encode(r.found.at("name")) + "/nvram/" + percent_encode(guid) +
         (name.empty() ? "" : "/" + percent_encode(name)) +
         (project == default_project ? "" : "?project=" + percent_encode(project));
}

/// @param variables JSON by name
std::string vendor_json(const request& r, const std::string& guid, const string_map& variables,
                        bool with_values) {
  json_writer urls;
  json_writer values;
  urls.begin_array();
  values.begin_object();
  for (const auto& [name, json] : variables) {
    urls.value(nvram_url(r, guid, name));
    values.key(name).raw(json);
  }
  return with_values ? values.end_object().take() : urls.end_array().take();
}

response list_uefi_variables(const request& r, const nvram& store) {
  const auto all = requested_variables(r, store);
  if (!all) return error(all.error());
  std::map<std::string, string_map> vendors;
  for (const auto& one : *all) vendors[one.guid][one.name] = one.json;
  if (r.found.contains("guid"))
    return all->empty() ? error(404, "GUID not found")
                        : sync(vendor_json(r, all->front().guid, vendors.begin()->second,
                                           recursion_of(r) > 0));
  std::vector<std::string> urls;
  json_writer w;
  w.begin_object();
  for (const auto& [guid, variables] : vendors) {
    urls.push_back(nvram_url(r, guid));
    w.key(guid).raw(vendor_json(r, guid, variables, recursion_of(r) > 1));
  }
  return sync(recursion_of(r) > 0 ? w.end_object().take() : json_writer().value(urls).take());
}

std::string etag_text_of(const uefi_variables& found) {
  return found.empty() ? "" : found.front().attributes + " " + found.front().data;
}

response show_uefi_variable(const request& r, const nvram& store) {
  const auto found = requested_variables(r, store);
  if (!found || found->empty())
    return found ? error(404, "Variable not found") : error(found.error());
  const auto& one = found->front();
  auto out = sync(one.json);
  out.headers["ETag"] = etag_of(etag_text_of(*found));
  if (r.header("accept") != raw_variable_type) return out;
  out.content_type = raw_variable_type;
  out.body = one.data;
  out.headers["X-Incus-attributes"] = one.attributes;
  if (!one.timestamp.empty()) out.headers["X-Incus-timestamp"] = one.timestamp;
  return out;
}

status write_uefi_variable(const request& r, const nvram& store) {
  const auto& guid = r.found.at("guid");
  const auto& name = r.found.at("variable");
  if (r.method == "DELETE") return store.set({guid, name, "", "", ""});
  if (r.header("content-type") == raw_variable_type)
    return store.set(
        {guid, name, r.body, r.header("x-incus-attributes"), r.header("x-incus-timestamp")});
  const auto body = json_object::parse(r.body);
  MUSTER_TRY(body);
  json_writer w;
  w.begin_object().key(guid).begin_object().key(name).raw(body->json());
  return store.patch(w.end_object().end_object().take());
}

response change_uefi_variable(const request& r, const nvram& store) {
  const auto found = requested_variables(r, store);
  if (!found) return error(found.error());
  if (found->empty() && r.method == "DELETE") return error(404, "Variable not found");
  if (auto match = check_etag(r, [&] { return etag_text_of(*found); }); !match)
    return error(match.error());
  const auto done = write_uefi_variable(r, store);
  return done && found->empty() ? created(nvram_url(r, r.found.at("guid"), r.found.at("variable")))
                                : answer_of(done);
}

response repair_instance(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  if (body->text("action") == "rebuild-nvram")
    return with_nvram(a, r,
                      [](const request&, const nvram& store) { return answer_of(store.reset()); });
  return at_owner(a, r, "Instance not found", [&](const state_view&, const instance&) {
    return error(400, body->text("action") == "rebuild-config-volume"
                          ? "Only VMs with qcow2 disks have a config volume to rebuild. This "
                            "instance gets a new configuration at each start: restart it"
                          : "Invalid repair action: use rebuild-nvram");
  });
}

}  // namespace

void add_nvram_routes(router& routes, api& a) {
  const auto add = [&](const char* method, const std::string& below,
                       response (*answer)(const request&, const nvram&)) {
    routes.add(
        method, "/1.0/instances/{name}/nvram" + below,
        [&a, answer](const request& r, const captures&) { return with_nvram(a, r, answer); });
  };
  add("GET", "", list_uefi_variables);
  add("PATCH", "",
      [](const request& r, const nvram& store) { return answer_of(store.patch(r.body)); });
  add("GET", "/{guid}", list_uefi_variables);
  add("GET", "/{guid}/{variable}", show_uefi_variable);
  for (const char* method : {"PUT", "DELETE"})
    add(method, "/{guid}/{variable}", change_uefi_variable);
  routes.add("POST", "/1.0/instances/{name}/debug/repair",
             [&a](const request& r, const captures&) { return repair_instance(a, r); });
}

}  // namespace muster::http
