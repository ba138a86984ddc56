#include "storage/images/parts/modest_yaml.hpp"

#include "schemas/texts/saved_text.hpp"

#include <yaml-cpp/eventhandler.h>

#include <sstream>

namespace muster::storage {

namespace {

/// Rejects YAML that is small but expands when it is parsed: aliases and deep nesting.
class bounded_yaml final : public YAML::EventHandler {
public:
  void OnDocumentStart(const YAML::Mark&) override {}
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& at, YAML::anchor_t) override { count(at); }
  void OnAlias(const YAML::Mark& at, YAML::anchor_t) override {
    throw YAML::ParserException(at, "aliases are not supported");
  }
  void OnScalar(const YAML::Mark& at, const std::string&, YAML::anchor_t,
                const std::string&) override {
    count(at);
  }
  void OnSequenceStart(const YAML::Mark& at, const std::string&, YAML::anchor_t,
                       YAML::EmitterStyle::value) override {
    enter(at);
  }
  void OnSequenceEnd() override { --depth_; }
  void OnMapStart(const YAML::Mark& at, const std::string&, YAML::anchor_t,
                  YAML::EmitterStyle::value) override {
    enter(at);
  }
  void OnMapEnd() override { --depth_; }

private:
  static constexpr int values_max = 20'000;
  static constexpr int depth_max = 16;
  void count(const YAML::Mark& at) {
    if (++values_ > values_max) throw YAML::ParserException(at, "too many values");
  }
  void enter(const YAML::Mark& at) {
    count(at);
    if (++depth_ > depth_max) throw YAML::ParserException(at, "nested too deeply");
  }
  int values_ = 0;
  int depth_ = 0;
};

/// Returns the zero-based number of the first line that is indented with a tab.
std::optional<int> line_indented_by_tab(const std::string& content) {
  std::istringstream lines(content);
  int number = 0;
  for (std::string line; std::getline(lines, line); ++number)
    if (const auto first = line.find_first_not_of(' ');
        first != std::string::npos && line[first] == '\t')
      return number;
  return std::nullopt;
}

}  // namespace

YAML::Node load_modest_yaml(const std::string& saved) {
  const auto content = texts::normalize_saved_text(saved);
  try {
    std::istringstream text(content);
    bounded_yaml modest;
    YAML::Parser(text).HandleNextDocument(modest);
    return YAML::Load(content);
  } catch (const YAML::ParserException&) {
    const auto line = line_indented_by_tab(content);
    if (!line) throw;
    YAML::Mark at;
    at.line = *line;
    throw YAML::ParserException(at, "the line begins with a tab: indent with spaces");
  }
}

std::string yaml_fault(const YAML::Exception& e) {
  const bool is_of_another_kind = dynamic_cast<const YAML::BadConversion*>(&e) != nullptr;
  const std::string why = is_of_another_kind ? "the value has the wrong type" : e.msg;
  return e.mark.is_null() ? why : "line " + std::to_string(e.mark.line + 1) + ": " + why;
}

}  // namespace muster::storage
