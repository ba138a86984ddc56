#include "http/identity/secret_masking.hpp"

#include "http/config/keys.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/keys/instance_key_table.hpp"
#include "schemas/projects.hpp"

#include <simdjson.h>

namespace muster::http {

namespace {

bool may_hold_secret(std::string_view key) {
  static const auto secret_keys = [] {
    std::vector<config_key> all;
    for (const auto& one : all_key_tables())
      std::ranges::copy_if(one.keys, std::back_inserter(all),
                           [](const config_key& k) { return k.value_is == secrecy::secret; });
    return all;
  }();
  if (key.starts_with("volatile.") || key.starts_with("image.")) return false;
  return key.ends_with(".key") || find_key(secret_keys, key);  // zones have no table of keys
}

class secret_masker {
public:
  secret_masker(const request& r, const state::role_set& roles)
      : roles_(roles),
        project_field_(r.segments.size() > 1 && r.segments[1] == "projects" ? "name" : "project") {}

  /// @param is_config whether `from` is a configuration or a map of devices
  void copy(const simdjson::dom::element& from, std::string_view project, bool is_config) {
    if (simdjson::dom::object fields; from.get(fields) == simdjson::SUCCESS) {
      copy_object(fields, project, is_config);
    } else if (simdjson::dom::array items; from.get(items) == simdjson::SUCCESS) {
      out_.begin_array();
      for (const auto item : items) copy(item, project, is_config);
      out_.end_array();
    } else {
      out_.raw(simdjson::minify(from));
    }
  }
  std::string take() { return out_.take(); }

private:
  void copy_object(const simdjson::dom::object& fields, std::string_view project, bool is_config) {
    if (std::string_view own;
        !is_config && fields[project_field_].get(own) == simdjson::SUCCESS && !own.empty())
      project = own;
    const bool masks = roles_.role_in(std::string(project)) < access_role::operator_role;
    out_.begin_object();
    for (const auto [name, value] : fields) {
      out_.key(name);
      if (masks && is_config && value.is_string() && may_hold_secret(name))
        out_.value("(masked)");
      else if (masks && name == "changes" && value.is_array())
        out_.value(std::vector<std::string>{"(masked)"});  // of an application's revision
      else
        copy(value, project, is_config || name.ends_with("config") || name.ends_with("devices"));
    }
    out_.end_object();
  }

  const state::role_set& roles_;
  std::string_view project_field_;
  json_writer out_;
};

}  // namespace

std::string mask_secrets(const std::string& json, const request& r, const state::role_set& roles) {
  simdjson::dom::parser parser;
  simdjson::dom::element document;
  if (parser.parse(json).get(document) != simdjson::SUCCESS)
    return R"({"type":"error","error":"Cannot mask the secrets of a response that is not valid JSON","error_code":500})";
  auto project = r.parameter("project");
  if (project.empty()) project = default_project;
  if (r.segments.size() > 1 && r.segments[1] == "cluster") project.clear();  // members and groups

  secret_masker masker(r, roles);
  masker.copy(document, project, false);
  return masker.take();
}

}  // namespace muster::http
