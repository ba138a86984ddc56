#include "tools/support/masked.hpp"

#include "http/config/server_keys.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/keys/instance_key_table.hpp"

#include <simdjson.h>

#include <algorithm>
#include <array>

namespace muster::tools {

namespace {

namespace dom = simdjson::dom;
constexpr std::string_view mask = "(masked)";

/// http://user:password@host → http://(masked)@host
std::string without_password(std::string text) {
  for (auto at = text.find("://"); at != text.npos; at = text.find("://", at + 3)) {
    const auto end = text.find_first_of("/ \n", at + 3);
    const auto host = text.rfind('@', end);
    if (host != text.npos && host > at) text.replace(at + 3, host - at - 3, mask);
  }
  return text.find("-----BEGIN") == text.npos ? text : std::string(mask);
}

/// Masks "user:password" before the last "@" of a configuration value, with or without a scheme.
std::string without_credentials(std::string value) {
  const auto host = value.rfind('@');
  if (host != value.npos && value.find(':') < host) {
    const auto scheme = value.find("://");
    const auto begin = scheme < host ? scheme + 3 : 0;
    value.replace(begin, host - begin, mask);
  }
  return without_password(std::move(value));
}

/// Returns whether a field of the API, not a configuration key, may hold a secret.
bool is_secret_field(std::string_view field) {
  constexpr std::array parts{"password", "secret", "token", "key", "certificate", "credential"};
  const auto name = text_rules::lower(std::string(field));
  const auto is_in = [&](const char* part) { return name.find(part) != name.npos; };
  return std::any_of(parts.begin(), parts.end(), is_in) ||
         name == "metadata";  // of operations: commands, their environment, tokens
}

std::string text_in(const dom::object& of, std::string_view field) {
  std::string_view text;
  return of[field].get(text) == simdjson::SUCCESS ? std::string(text) : "";
}

/// @param kind the type of a device; empty for other objects
bool is_harmless(std::string_view table, std::string_view kind, const std::string& key) {
  if (table == "devices" ? key == "type" : table == "server" && http::is_address_key(key))
    return true;
  if (const auto* row = table == "instance" ? find_key(instance_state_keys(), key) : nullptr)
    return row->value_is == secrecy::harmless;
  for (const auto& known : http::all_key_tables())
    if (known.of == table && (kind.empty() || known.kind == kind)) {
      const auto* row = find_key(known.keys, key);
      return row && row->value_is == secrecy::harmless;
    }
  return false;
}

void copy_config(json_writer& to, const dom::object& config, std::string_view table,
                 std::string_view kind) {
  to.begin_object();
  for (const auto& [key, value] : config) {
    std::string_view text;
    const bool is_shown = value.get(text) == simdjson::SUCCESS &&
                          (text.empty() || is_harmless(table, kind, std::string(key)));
    to.key(key).value(is_shown ? without_credentials(std::string(text)) : std::string(mask));
  }
  to.end_object();
}

void copy_devices(json_writer& to, const dom::object& devices) {
  to.begin_object();
  for (const auto& [name, value] : devices)
    if (dom::object device; value.get(device) == simdjson::SUCCESS)
      copy_config(to.key(name), device, "devices", text_in(device, "type"));
  to.end_object();
}

void copy(json_writer& to, const dom::element& from, std::string_view tables, bool is_hidden);

void copy_object(json_writer& to, const dom::object& from, std::string_view tables,
                 bool is_hidden) {
  auto table = std::string(tables);
  if (table.ends_with('-')) table += text_in(from, table == "storage-" ? "driver" : "type");
  const bool is_written_by_users = from["config"].error() == simdjson::SUCCESS;
  to.begin_object();
  for (const auto& [field, value] : from) {
    dom::object inner;
    const bool is_map = !is_hidden && value.get(inner) == simdjson::SUCCESS;
    if (is_map && (field == "config" || field == "expanded_config"))
      copy_config(to.key(field), inner, table, "");
    else if (is_map && (field == "devices" || field == "expanded_devices"))
      copy_devices(to.key(field), inner);
    else
      copy(to.key(field), value, tables,
           is_hidden || is_secret_field(field) || (is_written_by_users && field == "description"));
  }
  to.end_object();
}

void copy(json_writer& to, const dom::element& from, std::string_view tables, bool is_hidden) {
  dom::object object;
  dom::array array;
  std::string_view text;
  if (from.get(object) == simdjson::SUCCESS) {
    copy_object(to, object, tables, is_hidden);
  } else if (from.get(array) == simdjson::SUCCESS) {
    to.begin_array();
    for (const auto& value : array) copy(to, value, tables, is_hidden);
    to.end_array();
  } else if (from.get(text) == simdjson::SUCCESS) {
    to.value(is_hidden && !text.empty() ? std::string(mask) : without_password(std::string(text)));
  } else {
    to.raw(simdjson::minify(from));
  }
}

}  // namespace

result<std::string> masked(const std::string& json, std::string_view tables) {
  dom::parser parser;
  dom::element all;
  if (parser.parse(json).get(all) != simdjson::SUCCESS)
    return fail(errc::corrupt, "the member's response is not JSON");
  json_writer w;
  copy(w, all, tables, false);
  return w.take();
}

}  // namespace muster::tools
