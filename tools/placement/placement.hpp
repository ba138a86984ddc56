#pragma once
#include "schemas/basic/result.hpp"

#include <string>
#include <vector>

namespace muster::tools {

struct explain_options {
  std::string data_dir;
  std::string name;
  std::string project = "default";
  bool as_json = false;
  // Of an instance that is not there:
  bool is_dry_run = false;
  std::string image;   ///< alias
  std::string target;  ///< member, or @group
  std::vector<std::string> profiles;
  std::vector<std::string> config;  ///< KEY=VALUE
};
/// Prints on which member an instance is, or would be, and why.
status explain(const explain_options& with);

struct scriptlet_options {
  std::string file;
  std::string reason = "new";
};
/// Prints what a scriptlet logs and which member it sets for such an instance; nothing is created.
status try_scriptlet(const explain_options& with, const scriptlet_options& what);

/// Prints where one would have each instance go if its member were evacuated.
status try_on_all(explain_options with, scriptlet_options what);

/// Prints how full the members are and which instances go elsewhere, and has that begun.
status rebalance(const std::string& data_dir, bool only_look, bool as_json);

}  // namespace muster::tools
