#pragma once
#include "http/resources/scriptlet/placement_scripts.hpp"
#include "schemas/expanded.hpp"

namespace muster::http {

/// What a scriptlet may ask while it runs, on one view of the state. Texts of errors are Incus's.
class script_functions {
public:
  /// @param seen who may take the instance, and choices whose records are still to come.
  script_functions(api& a, member_reports& reports, const state_view& s,
                   const workflows::placement_request& about, const scheduler::placement& seen,
                   const script_log& log);

  [[nodiscard]] std::string request() const;
  [[nodiscard]] std::string candidates() const;
  /// JSON. @param arguments in the order of Incus; empty: not given
  result<std::string> answer(const std::string& function, std::vector<std::string> arguments);

private:
  using strings = std::vector<std::string>;
  result<std::string> states(const strings&);
  result<std::string> resources(const strings& arguments);
  result<std::string> instance_resources(const strings&);
  result<std::string> instances(const strings& arguments);
  result<std::string> instances_count(const strings& arguments);
  result<std::string> cluster_members(const strings& arguments);
  result<std::string> project_named(const strings& arguments);

  void each_instance(const strings& arguments, const std::function<void(const instance&)>& see);

  api& api_;
  member_reports& reports_;
  const state_view& state_;
  const workflows::placement_request& about_;
  const scheduler::placement& seen_;
  const script_log& log_;
  expanded whole_;
  std::vector<member> candidates_;
  member_reports::by_member resources_;  ///< once they were asked for
  std::vector<member> asked_;  ///< the candidates and this member: others are none to ask for
};

}  // namespace muster::http
