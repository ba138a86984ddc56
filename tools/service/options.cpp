#include "tools/service/options.hpp"

#include "schemas/texts/saved_text.hpp"

#include <yaml-cpp/yaml.h>

#include <sstream>

namespace muster::tools {

namespace {

class yaml_file : public CLI::Config {
public:
  [[nodiscard]] std::string to_config(const CLI::App*, bool, bool, std::string) const override {
    return {};
  }
  [[nodiscard]] std::vector<CLI::ConfigItem> from_config(std::istream& text) const override {
    std::vector<CLI::ConfigItem> all;
    try {
      std::ostringstream saved;
      saved << text.rdbuf();
      const auto file = YAML::Load(texts::normalize_saved_text(saved.str()));
      if (!file.IsMap() && !file.IsNull())
        throw CLI::ConfigError("expected lines of the form KEY: VALUE");
      for (const auto& line : file)
        if (line.second.IsSequence())
          all.push_back(
              {{}, line.first.as<std::string>(), line.second.as<std::vector<std::string>>()});
        else if (!line.second.IsNull())
          all.push_back({{}, line.first.as<std::string>(), {line.second.as<std::string>()}});
    } catch (const YAML::Exception& e) {
      throw CLI::ConfigError("in the configuration file: " + std::string(e.what()));
    }
    return all;
  }
};

}  // namespace

void add_config_file(CLI::App& app) {
  app.config_formatter(std::make_shared<yaml_file>());
  app.allow_config_extras(false);
  app.set_config("--config", "",
                 "Read options from this YAML file. The command line overrides them")
      ->type_name("FILE");
}

}  // namespace muster::tools
