#include "http/message/message.hpp"

namespace muster::http {

status parse_target(request& r) {
  const auto mark = r.target.find('?');
  r.path = r.target.substr(0, mark);
  const auto bad = fail(errc::bad_request, "the URL contains an invalid percent escape");
  std::string_view rest(r.path);
  while (!rest.empty()) {
    rest.remove_prefix(1);
    const auto part = rest.substr(0, rest.find('/'));
    auto decoded = percent_decode(part, false);
    if (!decoded) return bad;
    r.segments.push_back(*std::move(decoded));
    rest.remove_prefix(part.size());
  }
  while (!r.segments.empty() && r.segments.back().empty()) r.segments.pop_back();
  std::string_view query =
      mark == std::string::npos ? std::string_view{} : std::string_view(r.target).substr(mark + 1);
  while (!query.empty()) {
    const auto part = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(query.size(), part.size() + 1));
    const auto equals = part.find('=');
    auto name = percent_decode(part.substr(0, equals), true);
    auto value = equals == std::string_view::npos ? std::optional<std::string>("")
                                                  : percent_decode(part.substr(equals + 1), true);
    if (!name || !value) return bad;
    if (!name->empty()) r.query[*std::move(name)] = *std::move(value);
  }
  return ok();
}

}  // namespace muster::http
