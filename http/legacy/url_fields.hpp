#pragma once
#include "actors/rpc/member_client.hpp"
#include "http/message/message.hpp"

namespace muster::http {

/// Copies the fields of a request to or from a URL, so that one function describes both directions.
/// A name in braces is a segment of the path; any other name is a query parameter.
class url_fields {
public:
  explicit url_fields(const request& from) : from_(&from) {}
  explicit url_fields(std::string_view path) { call_.request.target = path; }

  url_fields& text(const std::string& name, std::string& value);
  url_fields& number(const std::string& name, std::uint64_t& value);
  /// @param set the parameter's value if the flag is set; any value but an empty one is read as set
  url_fields& flag(const std::string& name, bool& value, const char* set = "1");
  url_fields& list(const std::string& name, std::vector<std::string>& values);
  url_fields& ref(rpc::object_ref& of) {
    return number("{id}", of.id.value).number("home", of.project.value);
  }
  /// Requires a parameter that distinguishes this request from others on the same route.
  url_fields& marker(const std::string& name, const char* set = "1");
  void match_if(bool holds) { matches_ = matches_ && holds; }
  /// Requires a parameter that is a number.
  url_fields& required(const std::string& name, std::uint64_t& value);
  /// Makes the encoded request the body.
  url_fields& body();
  /// Declares that the following parameters differ between uploads of the same subject.
  url_fields& attempt();
  url_fields& text_body(std::string& value);
  /// @param name in lower case
  url_fields& header(const std::string& name, std::string& value);

  [[nodiscard]] bool matches() const { return matches_; }
  [[nodiscard]] bool has_body() const { return has_body_; }
  rpc::http_call take() { return std::move(call_); }

private:
  const request* from_ = nullptr;
  rpc::http_call call_;
  bool matches_ = true;
  bool has_body_ = false;
  bool is_attempt_ = false;
};

}  // namespace muster::http
