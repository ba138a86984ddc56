#include "http/legacy/url_fields.hpp"

#include "schemas/basic/units.hpp"

namespace muster::http {

url_fields& url_fields::text(const std::string& name, std::string& value) {
  const bool is_segment = name.starts_with('{');
  auto& target = call_.request.target;
  if (from_)
    value = is_segment ? from_->found.at(name.substr(1, name.size() - 2)) : from_->parameter(name);
  else if (is_segment)
    target.replace(target.find(name), name.size(), percent_encode(value));
  else if (is_attempt_)
    call_.attempt_query += "&" + name + "=" + percent_encode(value);
  else if (!value.empty())
    target +=
        (target.find('?') == std::string::npos ? "?" : "&") + name + "=" + percent_encode(value);
  return *this;
}

url_fields& url_fields::number(const std::string& name, std::uint64_t& value) {
  auto digits = std::to_string(value);
  text(name, digits);
  value = units::number(digits).value_or(0);
  return *this;
}

url_fields& url_fields::flag(const std::string& name, bool& value, const char* set) {
  std::string word = value ? set : "";
  text(name, word);
  value = !word.empty();
  return *this;
}

url_fields& url_fields::list(const std::string& name, std::vector<std::string>& values) {
  std::string joined;
  for (const auto& one : values) joined += (joined.empty() ? "" : ",") + one;
  text(name, joined);
  values = units::list(joined);
  return *this;
}

url_fields& url_fields::marker(const std::string& name, const char* set) {
  bool is_set = true;
  flag(name, is_set, set);
  matches_ = matches_ && is_set;
  return *this;
}

url_fields& url_fields::body() {
  has_body_ = true;
  return *this;
}

url_fields& url_fields::attempt() {
  is_attempt_ = true;
  return *this;
}

url_fields& url_fields::required(const std::string& name, std::uint64_t& value) {
  matches_ = matches_ && (!from_ || from_->query.contains(name));
  return number(name, value);
}

url_fields& url_fields::text_body(std::string& value) {
  if (from_)
    value = from_->body;
  else
    call_.request.body = value;
  return *this;
}

url_fields& url_fields::header(const std::string& name, std::string& value) {
  if (from_)
    value = from_->header(name);
  else
    call_.request.headers[name] = value;
  return *this;
}

}  // namespace muster::http
