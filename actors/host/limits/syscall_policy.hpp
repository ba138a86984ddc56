#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/tables.hpp"

/// Translates the keys `security.syscalls.*` to liblxc's seccomp policy.
namespace muster::instances {

/// Returns the text of the policy; empty if nothing is filtered.
/// @param by_default the deny list that liblxc installs
/// @errors errc::bad_request
result<std::string> syscall_policy_of(const string_map& config, const std::string& by_default);

/// Returns the lines of the policy that pass system calls to muster.
std::string interception_rules_of(const string_map& config);

/// Applies `security.syscalls.deny_compat` to this process and its future children. liblxc's policy
/// cannot express it, because liblxc adds each rule to all ABIs.
status filter_compat_calls();
bool denies_compat_calls(const string_map& config);
/// A file in the directory of a container that was started with that filter.
constexpr const char* compat_filter_name = "/deny-compat";

}  // namespace muster::instances
