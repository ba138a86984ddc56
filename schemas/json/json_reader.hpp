#pragma once
#include "schemas/records.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace muster {

/// A parsed request body: an object with typed getters. Field names are case-insensitive, as some
/// clients need. A missing or null field is absent. A field of the wrong type causes
/// errc::bad_request with its name, which `good()` reports so that getters can be chained.
class json_object {
public:
  /// Parses `text`, which must be a JSON object of at most `bytes_max` bytes.
  /// @errors errc::bad_request with the position of the syntax error; errc::too_large
  static result<json_object> parse(std::string_view text, std::size_t bytes_max = 1u << 20);

  [[nodiscard]] std::string text(std::string_view field, std::string_view otherwise = {}) const;
  [[nodiscard]] std::optional<std::string> maybe_text(std::string_view field) const;
  [[nodiscard]] bool flag(std::string_view field, bool otherwise = false) const;
  [[nodiscard]] std::int64_t number(std::string_view field, std::int64_t otherwise = 0) const;
  [[nodiscard]] std::optional<string_map> map(std::string_view field) const;
  /// Returns a map of devices. Keys without a value are omitted.
  [[nodiscard]] std::optional<device_map> devices(std::string_view field) const;
  [[nodiscard]] std::optional<std::vector<std::string>> list(std::string_view field) const;
  [[nodiscard]] std::optional<std::vector<json_object>> objects(std::string_view field) const;
  /// Returns a nested object, or an empty one if the field is absent.
  [[nodiscard]] json_object object(std::string_view field) const;
  [[nodiscard]] bool has(std::string_view field) const;
  [[nodiscard]] std::vector<std::string> names() const;
  /// Returns the object as JSON text.
  [[nodiscard]] std::string json() const;
  /// Returns all fields as a map of strings, or nothing if any field is not a string.
  [[nodiscard]] std::optional<string_map> texts() const;
  /// Returns the error for the first field of the wrong type, if there was one.
  [[nodiscard]] status good() const;

private:
  struct impl;
  explicit json_object(std::shared_ptr<impl> i) : impl_(std::move(i)) {}
  std::shared_ptr<impl> impl_;
};

/// Returns the value at a dotted path of a JSON text, as text, if it exists. Used by filters.
std::optional<std::string> json_at(std::string_view json, std::string_view dotted);

}  // namespace muster
