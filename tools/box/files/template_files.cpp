#include "tools/box/files/template_files.hpp"

#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/parts/modest_yaml.hpp"
#include "storage/instances/image_texts.hpp"
#include "tools/box/files/file_server.hpp"
#include "tools/box/files/template_text.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <sys/stat.h>

namespace muster::instances {

namespace {

/// A file to be made, as metadata.yaml says.
struct wanted_file {
  std::string path;
  std::string trigger;
  std::string name;  ///< of the template
  string_map properties;
  bool create_only = false;
  uid_t uid = 0;
  gid_t gid = 0;
  mode_t mode = 0644;
};

/// Those that one of the triggers wants, in the order of the triggers.
result<std::vector<wanted_file>> files_for(const std::string& metadata,
                                           const std::vector<std::string>& triggers) try {
  std::vector<wanted_file> all;
  const auto templates = storage::load_modest_yaml(metadata)["templates"];
  if (!templates || !templates.IsMap()) return all;
  for (const auto& trigger : triggers)
    for (const auto& t : templates) {
      const auto& about = t.second;
      const auto when =
          about["when"] ? about["when"].as<std::vector<std::string>>() : std::vector<std::string>{};
      if (std::find(when.begin(), when.end(), trigger) == when.end()) continue;
      wanted_file f{t.first.as<std::string>(), trigger, about["template"].as<std::string>(), {}};
      if (about["properties"]) f.properties = about["properties"].as<string_map>();
      f.create_only = about["create_only"].as<bool>(false);
      f.uid = about["uid"].as<uid_t>(0);
      f.gid = about["gid"].as<gid_t>(0);
      if (about["mode"])
        f.mode =
            static_cast<mode_t>(std::stoul(about["mode"].as<std::string>(), nullptr, 8)) & 0777;
      all.push_back(std::move(f));
    }
  return all;
} catch (const std::exception& e) {  // of YAML, or of a number
  return fail(errc::refused, std::string("invalid templates in metadata.yaml: ") + e.what());
}

template_values values_for(const container& c, const wanted_file& f) {
  template_values v;
  v.config = c.config;
  for (const auto& [key, value] : f.properties) v.names["properties." + key] = value;
  const auto is_privileged = units::is_true(value_in(c.config, "security.privileged"));
  for (const char* of : {"instance.", "container."}) {
    v.names[std::string(of) + "name"] = c.host_name;
    v.names[std::string(of) + "type"] = c.is_machine() ? machine_type : "container";
    v.names[std::string(of) + "architecture"] = c.architecture;
    v.names[std::string(of) + "privileged"] = is_privileged ? "true" : "false";
    v.names[std::string(of) + "ephemeral"] = c.is_ephemeral ? "true" : "false";
  }
  v.names["trigger"] = f.trigger;
  v.names["path"] = f.path;
  return v;
}

status cannot(const wanted_file& f, const std::string& why) {
  return fail(errc::refused, "the template \"" + f.name + "\" for " + f.path + ": " + why);
}

std::vector<std::string> triggers_of(const container& c) {
  std::vector<std::string> triggers{"start"};
  if (const auto due = value_in(c.config, due_templates_key); !due.empty())
    triggers.insert(triggers.begin(), due);
  return triggers;
}

result<std::string> text_for(const container& c, const wanted_file& f, const string_map& known) {
  const auto at = known.find(f.name);
  if (at == known.end()) return cannot(f, "the image has no such template").error();
  auto text = render_template(at->second, values_for(c, f));
  return text ? text : cannot(f, text.error().detail).error();
}

/// What is there keeps its owner and mode. The container's root is all there is.
status write_file(const wanted_file& f, const std::string& text) {
  const auto path = "/" + f.path;
  struct stat about{};
  const bool is_new = ::stat(path.c_str(), &about) != 0;
  if (!is_new && f.create_only) return ok();
  std::error_code failed;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), failed);
  const storage::descriptor file(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_NONBLOCK | O_CLOEXEC, 0600));
  if (file.fd < 0) return cannot(f, std::strerror(errno));
  if (::fstat(file.fd, &about) != 0 || !S_ISREG(about.st_mode))
    return cannot(f, "not a regular file");
  if (::ftruncate(file.fd, 0) != 0) return cannot(f, std::strerror(errno));
  for (std::string_view left = text; !left.empty();) {
    const auto n = ::write(file.fd, left.data(), left.size());
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return cannot(f, std::strerror(errno));
    left.remove_prefix(static_cast<std::size_t>(n));
  }
  if (is_new && (::fchown(file.fd, f.uid, f.gid) != 0 || ::fchmod(file.fd, f.mode) != 0))
    return cannot(f, std::strerror(errno));
  return ok();
}

}  // namespace

result<std::vector<rendered_file>> render_templates(const container& c) {
  const auto texts = templates_of(c);
  std::vector<rendered_file> all;
  if (texts.empty()) return all;
  const auto files = files_for(metadata_of(c), triggers_of(c));
  if (!files) return files.error();
  for (const auto& f : *files) {
    const auto text = text_for(c, f, texts);
    if (!text) return text.error();
    all.push_back({f.path, *text, f.create_only, f.uid, f.gid, f.mode});
  }
  return all;
}

status write_templates(const container& c, layout how) {
  const auto texts = templates_of(c);
  if (texts.empty() || ::geteuid() != 0) return ok();
  const auto files = files_for(metadata_of(c), triggers_of(c));
  if (!files) return files.error();
  if (files->empty()) return ok();
  return work_inside(c, how, [&]() -> status {
    for (const auto& f : *files) {
      const auto text = text_for(c, f, texts);
      if (!text) return text.error();
      if (auto written = write_file(f, *text); !written) return written;
    }
    return ok();
  });
}

}  // namespace muster::instances
