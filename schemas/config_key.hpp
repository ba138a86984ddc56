#pragma once
#include <initializer_list>
#include <span>
#include <string_view>

/// Types that describe configuration keys, and the value kinds that several key tables share. Does
/// no I/O.
namespace muster {

/// When a known key takes effect.
enum class effect : unsigned char {
  acts,    ///< the key takes effect at once
  start,   ///< the key takes effect at the next start of the instance
  none,    ///< the key is not implemented, and its value is only stored
  refused  ///< the key is not implemented, and is refused so that nobody relies on it
};

/// The values that a key accepts.
struct value_kind {
  /// The name of the value's type in /1.0/metadata/configuration.
  std::string_view type;
  bool (*is_valid)(std::string_view value);
};

/// Whether the value of a key may leave the cluster in the archive of `muster support`.
enum class secrecy : unsigned char {
  harmless,  ///< the value is a number, flag, address or object name, and may be included
  secret     ///< the value is free text or a command line, which may hold a password
};

/// Whether a key may be set in a project with `restricted=true`.
enum class tenant_access : unsigned char {
  allowed,  ///< the key may be set
  guarded,  ///< the key may be set if a `restricted.*` key of the project allows it
  denied    ///< the key belongs to an object that only unrestricted clients can change
};

/// Lets the files that hold key tables name the enumerators above without qualification.
namespace key_columns {
using enum effect;
using enum secrecy;
using enum tenant_access;
}  // namespace key_columns

/// Describes one configuration key. A `name` that ends in "." stands for all keys with that prefix.
/// The part "NAME" stands for any name without a dot.
/// The constructor requires every field up to `about`, so that no table entry can omit one.
struct config_key {
  constexpr config_key(std::string_view key, value_kind kind, effect when, secrecy value,
                       tenant_access access, std::string_view description,
                       std::string_view default_value = {}, bool per_member = false)
      : name(key),
        takes(kind),
        does(when),
        value_is(value),
        in_restricted_projects(access),
        about(description),
        by_default(default_value),
        is_member_specific(per_member) {}

  std::string_view name;
  value_kind takes;
  effect does;
  secrecy value_is;
  tenant_access in_restricted_projects;
  std::string_view about;
  std::string_view by_default;
  bool is_member_specific;  ///< each cluster member has its own value of the key
};

/// Returns the first entry of the key table `all` that matches `key`, or null.
const config_key* find_key(std::span<const config_key> all, std::string_view key);

namespace values {
bool is_any(std::string_view value);
bool is_flag(std::string_view value);
bool is_count(std::string_view value);
bool is_size(std::string_view value);
bool is_seconds(std::string_view value);
bool is_priority(std::string_view value);
bool is_mac(std::string_view value);
bool is_mtu(std::string_view value);
/// Returns whether the value is safe as a program argument: one word, and not an option.
bool is_plain(std::string_view value);
bool is_one_of(std::string_view value, std::initializer_list<std::string_view> all);
/// Returns whether the value is a duration such as "2w" or "1d 3H".
bool is_span(std::string_view value);

constexpr value_kind any{"string", is_any};
constexpr value_kind flag{"bool", is_flag};
constexpr value_kind count{"integer", is_count};
constexpr value_kind size{"string", is_size};  ///< a number of bytes, with an optional unit
constexpr value_kind seconds{"integer", is_seconds};
constexpr value_kind mac{"string", is_mac};
constexpr value_kind mtu{"integer", is_mtu};
constexpr value_kind plain{"string", is_plain};
constexpr value_kind priority{"integer", is_priority};  ///< an integer from 0 to 10
}  // namespace values

}  // namespace muster
