#include "schemas/json/json_writer.hpp"

#include <simdjson.h>

#include <array>
#include <charconv>
#include <optional>

namespace muster {

void json_writer::separate() {
  if (comma_) out_ += ',';
  comma_ = true;
}

json_writer& json_writer::begin_object() {
  separate();
  out_ += '{';
  comma_ = false;
  return *this;
}

json_writer& json_writer::end_object() {
  out_ += '}';
  comma_ = true;
  return *this;
}

json_writer& json_writer::begin_array() {
  separate();
  out_ += '[';
  comma_ = false;
  return *this;
}

json_writer& json_writer::end_array() {
  out_ += ']';
  comma_ = true;
  return *this;
}

json_writer& json_writer::key(std::string_view name) {
  separate();
  quote(name);
  out_ += ':';
  comma_ = false;
  return *this;
}

json_writer& json_writer::value(std::string_view text) {
  separate();
  quote(text);
  return *this;
}

json_writer& json_writer::value(bool b) { return raw(b ? "true" : "false"); }

json_writer& json_writer::value(std::int64_t n) {
  char digits[24];
  const auto end = std::to_chars(digits, digits + sizeof digits, n).ptr;
  return raw({digits, static_cast<std::size_t>(end - digits)});
}

json_writer& json_writer::value(std::uint64_t n) {
  char digits[24];
  const auto end = std::to_chars(digits, digits + sizeof digits, n).ptr;
  return raw({digits, static_cast<std::size_t>(end - digits)});
}

json_writer& json_writer::null() { return raw("null"); }

json_writer& json_writer::raw(std::string_view json) {
  separate();
  out_ += json;
  return *this;
}

json_writer& json_writer::value(const string_map& map) {
  begin_object();
  for (const auto& [name, text] : map) field(name, text);
  return end_object();
}

json_writer& json_writer::value(const device_map& map) {
  begin_object();
  for (const auto& [name, device] : map) field(name, device);
  return end_object();
}

json_writer& json_writer::value(const std::vector<std::string>& list) {
  begin_array();
  for (const auto& text : list) value(text);
  return end_array();
}

namespace {

/// Returns a table that tells for each byte value whether it may appear unescaped in a JSON string.
constexpr std::array<bool, 256> plain_bytes() {
  std::array<bool, 256> all{};
  for (std::size_t c = 0x20; c < 0x80; ++c)
    all[c] = c != '"' && c != '\\' && c != '<' && c != '>' && c != '&';
  return all;
}

void escape(std::string& out, char c) {
  constexpr std::string_view digits = "0123456789abcdef";
  const auto u = static_cast<unsigned char>(c);
  if (c == '"' || c == '\\') {
    out += '\\';
    out += c;
  } else if (c == '\n') {
    out += "\\n";
  } else if (c == '\r') {
    out += "\\r";
  } else if (c == '\t') {
    out += "\\t";
  } else {
    out += "\\u00";
    out += digits[u >> 4];
    out += digits[u & 15];
  }
}

}  // namespace

void json_writer::quote(std::string_view text) {
  static constexpr auto is_plain = plain_bytes();
  std::optional<bool> is_utf8;  // computed only when needed, since most strings are ASCII
  out_ += '"';
  std::size_t written = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto u = static_cast<unsigned char>(text[i]);
    if (is_plain[u]) continue;
    if (u >= 0x80 && !is_utf8) is_utf8 = simdjson::validate_utf8(text.data(), text.size());
    if (u >= 0x80 && *is_utf8) continue;
    out_ += text.substr(written, i - written);
    written = i + 1;
    if (u >= 0x80)
      out_ += "\\ufffd";
    else
      escape(out_, text[i]);
  }
  out_ += text.substr(written);
  out_ += '"';
}

}  // namespace muster
