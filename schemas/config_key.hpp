#pragma once
#include <initializer_list>
#include <span>
#include <string_view>

/// The description of configuration keys, and value kinds that several tables share. Pure.
namespace muster {

/// When a known key takes effect.
enum class effect : unsigned char {
  acts,    ///< at once
  start,   ///< at the next start of the instance
  none,    ///< not implemented: the value is only stored
  refused  ///< not implemented: storing it would be a false promise
};

/// The values that a key accepts.
struct value_kind {
  std::string_view type;  ///< as /1.0/metadata/configuration names it
  bool (*is_valid)(std::string_view value);
};

/// Whether the value of a key may leave the cluster in the archive of `muster support`.
enum class secrecy : unsigned char {
  harmless,  ///< a number, flag, address or name of an object
  secret     ///< free text or a command line, which may hold a password
};

/// Whether a key may be set in a project with `restricted=true`.
enum class tenant_access : unsigned char {
  allowed,  ///< it may
  guarded,  ///< it may if a `restricted.*` key of the project allows it
  denied    ///< the key belongs to an object that only unrestricted clients can change
};

/// The values of the columns, for the files that hold key tables.
namespace key_columns {
using enum effect;
using enum secrecy;
using enum tenant_access;
}  // namespace key_columns

/// A configuration key. A `name` that ends in "." stands for all keys with that prefix. The
/// constructor makes every column up to `about` mandatory.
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
        is_of_member(per_member) {}

  std::string_view name;
  value_kind takes;
  effect does;
  secrecy value_is;
  tenant_access in_restricted_projects;
  std::string_view about;
  std::string_view by_default;
  bool is_of_member;  ///< each member has its own value
};

/// Returns the first row of a table that matches `key`, or null.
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
constexpr value_kind size{"string", is_size};  ///< bytes, with an optional unit
constexpr value_kind seconds{"integer", is_seconds};
constexpr value_kind mac{"string", is_mac};
constexpr value_kind mtu{"integer", is_mtu};
constexpr value_kind plain{"string", is_plain};
constexpr value_kind priority{"integer", is_priority};  ///< 0 to 10
}  // namespace values

}  // namespace muster
