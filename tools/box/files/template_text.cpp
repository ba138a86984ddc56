#include "tools/box/files/template_text.hpp"

#include "schemas/basic/text_rules.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>
#include <vector>

namespace muster::instances {

namespace {

constexpr std::size_t text_bytes_max = 4u << 20;
constexpr int depth_max = 32;
constexpr std::string_view spaces = " \t\r\n";

failure wrong(const std::string& what) { return fail(errc::bad_request, what); }

struct value {
  std::string text;
  bool is_true = false;
};
value of_text(std::string text) {
  const bool is_true = !text.empty();
  return {std::move(text), is_true};
}
value of_flag(bool on) { return {on ? "True" : "False", on}; }

bool is_name_letter(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_' || c == '.';
}

/// What stands between the braces, from the left; the first error stays.
class expression {
public:
  expression(std::string_view text, const template_values& values) : left_(text), values_(values) {}

  result<value> read() {
    auto all = either(0);
    skip();
    if (!left_.empty()) blame("\"" + std::string(left_.substr(0, 40)) + "\" is not understood");
    return wrong_.empty() ? result<value>(std::move(all)) : wrong(wrong_);
  }

private:
  value either(int depth) {
    auto one = both(depth);
    while (word("or") || sign("||")) {
      const auto other = both(depth);
      one = of_flag(one.is_true || other.is_true);
    }
    return one;
  }
  value both(int depth) {
    auto one = maybe_not(depth);
    while (word("and") || sign("&&")) {
      const auto other = maybe_not(depth);
      one = of_flag(one.is_true && other.is_true);
    }
    return one;
  }
  value maybe_not(int depth) {
    if (depth > depth_max) blame("the expression is nested too deeply");
    if (!wrong_.empty()) return {};
    if (word("not")) return of_flag(!maybe_not(depth + 1).is_true);
    auto one = filtered(depth);
    if (sign("==")) return of_flag(one.text == filtered(depth).text);
    if (sign("!=")) return of_flag(one.text != filtered(depth).text);
    return one;
  }
  value filtered(int depth) {
    auto one = single(depth);
    while (left_.substr(0, 2) != "||" && sign("|")) {
      const auto name = take_name();
      const auto with = sign(":") ? single(depth) : value{};
      if (name == "default") {
        if (!one.is_true) one = with;
      } else if (name == "lower") {
        one.text = text_rules::lower(one.text);
      } else if (name == "upper") {
        for (char& c : one.text) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
      } else if (name != "safe") {
        blame("the filter \"" + name + "\" is not known");
      }
    }
    return one;
  }
  value single(int depth) {
    skip();
    if (left_.empty() || depth > depth_max || !wrong_.empty()) {
      blame("a value is missing");
      return {};
    }
    if (sign("(")) {
      auto inner = either(depth + 1);
      if (!sign(")")) blame("a bracket is not closed");
      return inner;
    }
    if (left_.front() == '"' || left_.front() == '\'') return of_text(quoted());
    const auto name = take_name();
    if (sign("(")) return call(name, depth + 1);
    if (text_rules::lower(name) == "true") return of_flag(true);
    if (text_rules::lower(name) == "false") return of_flag(false);
    if (!name.empty() && name.find_first_not_of("0123456789") == std::string::npos)
      return {name, name.find_first_not_of('0') != std::string::npos};
    if (name.empty()) blame("\"" + std::string(left_.substr(0, 40)) + "\" is not understood");
    return of_text(value_in(values_.names, name));
  }
  value call(const std::string& name, int depth) {
    std::vector<value> given;
    while (wrong_.empty() && !sign(")")) {
      if (!given.empty() && !sign(",")) blame("a comma is missing");
      given.push_back(either(depth));
    }
    if (name != "config_get" || given.size() != 2) {
      blame("the function \"" + name + "\" is not known, or has the wrong arguments");
      return {};
    }
    const auto at = values_.config.find(given[0].text);
    if (at == values_.config.end()) return std::move(given[1]);
    return of_text(at->second.substr(0, at->second.find_last_not_of("\r\n") + 1));
  }

  std::string quoted() {
    const char mark = left_.front();
    std::string text;
    for (left_.remove_prefix(1); !left_.empty() && left_.front() != mark; left_.remove_prefix(1)) {
      if (left_.front() == '\\' && left_.size() > 1) left_.remove_prefix(1);
      text += left_.front();
    }
    if (left_.empty())
      blame("a string is not closed");
    else
      left_.remove_prefix(1);
    return text;
  }
  std::string take_name() {
    skip();
    const auto end = std::find_if_not(left_.begin(), left_.end(), is_name_letter);
    std::string name(left_.begin(), end);
    left_.remove_prefix(name.size());
    return name;
  }
  void skip() {
    while (!left_.empty() && std::isspace(static_cast<unsigned char>(left_.front())) != 0)
      left_.remove_prefix(1);
  }
  bool sign(std::string_view wanted) {
    skip();
    if (!left_.starts_with(wanted)) return false;
    left_.remove_prefix(wanted.size());
    return true;
  }
  bool word(std::string_view wanted) {
    skip();
    if (!left_.starts_with(wanted)) return false;
    if (left_.size() > wanted.size() && is_name_letter(left_[wanted.size()])) return false;
    left_.remove_prefix(wanted.size());
    return true;
  }
  void blame(std::string what) {
    if (wrong_.empty()) wrong_ = std::move(what);
  }

  std::string_view left_;
  const template_values& values_;
  std::string wrong_;
};

/// An `if` whose end has not come yet.
struct branch {
  bool is_shown = false;   ///< what stands here now
  bool was_shown = false;  ///< one of its branches
  bool is_within = false;  ///< something that is shown
};

class renderer {
public:
  explicit renderer(const template_values& values) : values_(values) {}

  result<std::string> render(std::string_view text) {
    while (!text.empty()) {
      const auto at = std::min(text.find('{'), text.size());
      const auto kind = text.substr(at, 2);
      const auto close = kind == "{{" ? "}}" : kind == "{%" ? "%}" : kind == "{#" ? "#}" : "";
      const auto plain = *close != '\0' ? at : std::min(at + 1, text.size());
      add_plain(text.substr(0, plain), *close != '\0' && text.substr(at + 2, 1) == "-");
      text.remove_prefix(plain);
      if (out_.size() > text_bytes_max)
        return fail(errc::too_large, "the rendered template is too long");
      if (*close == '\0') continue;
      const auto end = text.find(close);
      if (end == std::string_view::npos) return wrong(std::string(kind) + " is not closed");
      auto inner = text.substr(2, end - 2);
      text.remove_prefix(end + 2);
      if (inner.starts_with('-')) inner.remove_prefix(1);
      if (inner.ends_with('-')) {
        inner.remove_suffix(1);
        joins_next_ = true;
      }
      if (auto done = take(kind[1], inner); !done) return done.error();
    }
    return open_.empty() ? result<std::string>(std::move(out_)) : wrong("an if has no endif");
  }

private:
  [[nodiscard]] bool is_shown() const { return open_.empty() || open_.back().is_shown; }

  /// Spaces beside "{{-" and "-}}" are not meant.
  void add_plain(std::string_view text, bool joins) {
    if (std::exchange(joins_next_, false))
      text.remove_prefix(std::min(text.find_first_not_of(spaces), text.size()));
    if (joins) text = text.substr(0, text.find_last_not_of(spaces) + 1);
    if (is_shown()) out_ += text;
  }

  status take(char kind, std::string_view inner) {
    if (kind == '#') return ok();
    if (kind == '%') return tag(inner);
    if (!is_shown()) return ok();
    auto value = expression(inner, values_).read();
    if (!value) return value.error();
    out_ += value->text;
    return ok();
  }

  status tag(std::string_view inner) {
    const auto begin = std::min(inner.find_first_not_of(" \t\r\n"), inner.size());
    inner.remove_prefix(begin);
    const auto name = inner.substr(0, inner.find_first_of(" \t\r\n("));
    inner.remove_prefix(name.size());
    if (name == "if") {
      if (open_.size() >= depth_max) return wrong("if tags are nested too deeply");
      open_.push_back({false, false, is_shown()});
      return show_if(inner);
    }
    if (name != "elif" && name != "else" && name != "endif")
      return wrong("the tag \"" + std::string(name.substr(0, 40)) + "\" is not known");
    if (open_.empty()) return wrong("\"" + std::string(name) + "\" has no matching if");
    if (name == "endif") {
      open_.pop_back();
      return ok();
    }
    return show_if(name == "else" ? "true" : inner);
  }

  status show_if(std::string_view condition) {
    auto& now = open_.back();
    now.is_shown = false;
    if (!now.is_within || now.was_shown) return ok();
    auto value = expression(condition, values_).read();
    if (!value) return value.error();
    now.is_shown = now.was_shown = value->is_true;
    return ok();
  }

  const template_values& values_;
  std::string out_;
  bool joins_next_ = false;
  std::vector<branch> open_;
};

}  // namespace

result<std::string> render_template(std::string_view text, const template_values& values) {
  return renderer(values).render(text);
}

}  // namespace muster::instances
