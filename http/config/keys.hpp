#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/config_key.hpp"
#include "schemas/keys/shared_keys.hpp"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace muster::http {

using muster::find_key;
/// What keys that are refused are told. @errors errc::bad_request
failure not_yet(std::string_view key);
/// What a value is told that its key does not take. @errors errc::bad_request
failure bad_value(const std::string& key, const std::string& value);

/// Those that need more than the value itself.
namespace values {
using namespace muster::values;
bool is_ipv4(std::string_view value);
/// Whether it gives a snapshot a name that it may have.
bool is_snapshot_pattern(std::string_view value);
/// Rights over a file, in digits from 0 to 7.
bool is_mode(std::string_view value);

constexpr value_kind ipv4{"string", is_ipv4};
constexpr value_kind mode{"string", is_mode};
}  // namespace values

/// Keys of one kind of object, or of one kind of it ("disk", "bridge").
struct key_table {
  std::string of;  ///< "instance", "devices", "network-bridge"
  /// "disk" of devices; "common", or the same as `of`, where there is but one.
  std::string_view kind;
  std::vector<config_key> keys;
};
/// All there are: what docs/reference/configuration.md and /1.0/metadata/configuration are made of.
const std::vector<key_table>& all_key_tables();
/// The rows of a table as docs/reference/configuration.md has them.
std::string rows_of_page(const key_table& of);
/// The tables in the shape of Incus's /1.0/metadata/configuration.
std::string configuration_json();

}  // namespace muster::http
