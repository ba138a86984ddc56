#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

#include <string_view>
#include <utility>
#include <vector>

/// What keys of an instance are in liblxc's configuration. Pure.
namespace muster::instances {

/// Key and value, in their order.
using lxc_lines = std::vector<std::pair<std::string, std::string>>;

/// Whether `limits.kernel.NAME` is a limit of processes.
bool is_process_limit(std::string_view name);
/// Whether containers have a sysctl of their own: else it would be the server's.
bool is_own_sysctl(std::string_view name);
/// Whether name and value consist of letters, digits, blanks and "._-" only.
bool is_plain_sysctl(std::string_view name, std::string_view value);
/// Lines of `raw.lxc`. @errors errc::bad_request: one is no line, or sets what is muster's to set
result<lxc_lines> raw_lines(std::string_view text);
/// Returns the sysctls, by name, that liblxc cannot set from inside: see
/// tools/box/devices/hooks.hpp.
string_map sysctls_set_by_host(const string_map& config);
/// All that other keys of the instance come to; what is damaged is left out.
lxc_lines lines_of(const string_map& config);

}  // namespace muster::instances
