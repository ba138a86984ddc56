#include "actors/state/restrictions/counted_objects.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"

namespace muster::state {

std::set<std::string> unlimited_sizes(const project& p, const std::vector<member_of_project>& all,
                                      const std::vector<volume_of_project>& volumes) {
  std::set<std::string> found;
  const auto check = [&](const char* kind, const std::string& name, const std::string& size,
                         const std::string& limit) {
    if (!size.empty() && units::bytes(size) == 0U && !value_in(p.config, limit).empty())
      found.insert(kind + in_quotes(name) + " needs a size above 0, because its project has " +
                   limit);
  };
  const auto check_disk = [&](const char* kind, const std::string& name, const std::string& size,
                              const std::string& pool) {
    check(kind, name, size, "limits.disk");
    check(kind, name, size, "limits.disk.pool." + pool);
  };
  for (const auto& v : volumes) check_disk("Custom volume ", v.name, v.size, v.pool);
  for (const auto& i : all) {
    for (const auto& [name, device] : i.is.devices)
      if (value_in(device, "path") == "/")
        check_disk("The root disk of instance ", i.name, value_in(device, "size"),
                   value_in(device, "pool"));
  }
  return found;
}

}  // namespace muster::state
