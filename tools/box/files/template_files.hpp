#pragma once
#include "storage/instances/container_files.hpp"

namespace muster::instances {

/// Files that the templates of its image make in a container that is about to start: those that are
/// due once after a creation, a copy or a change of its name, and those of every start. For the
/// helper, which holds its lock. @errors errc::refused names the template
status write_templates(const container& c, layout how);

/// The same files, for somebody else to write: the agent of a machine.
struct rendered_file {
  std::string path;
  std::string text;
  bool create_only = false;
  unsigned uid = 0;
  unsigned gid = 0;
  unsigned mode = 0;
};
result<std::vector<rendered_file>> render_templates(const container& c);

}  // namespace muster::instances
