#include "http/resources/failover/selection.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"

namespace muster::http {

result<instance> instance_named(const state_view& s, const std::string& in,
                                const std::string& name) {
  const auto found = s.find(table::project, {}, in);
  if (!found) return fail(errc::not_found, "Project " + in_quotes(in) + " not found");
  auto i = s.by_name<instance>({found->value}, name);
  if (!i)
    return fail(errc::not_found,
                "Instance " + in_quotes(name) + " not found in project " + in_quotes(in));
  return *std::move(i);
}

result<std::vector<instance>> selected_instances(const state_view& s, const std::string& in,
                                                 const std::string& name,
                                                 std::vector<instance> otherwise) {
  if (!name.empty()) {
    const auto i = instance_named(s, in.empty() ? std::string(default_project) : in, name);
    return i ? result<std::vector<instance>>(std::vector{*i}) : i.error();
  }
  if (in.empty()) return otherwise;
  const auto found = s.find(table::project, {}, in);
  if (!found) return fail(errc::not_found, "Project " + in_quotes(in) + " not found");
  std::erase_if(otherwise, [&](const instance& i) { return i.head.project.value != found->value; });
  return otherwise;
}

status require_current_level(const state_view& s, const std::string& action) {
  if (supports(s, feature::maintenance_plans)) return ok();
  return fail(
      errc::bad_request,
      "Cannot " + action + ": upgrade all cluster members first, and unset cluster.hold_format");
}

}  // namespace muster::http
