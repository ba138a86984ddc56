#include "actors/workflows/images/multipart.hpp"

#include "schemas/basic/text_rules.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

constexpr std::string_view type_name = "multipart/form-data";
constexpr std::size_t boundary_bytes_max = 70;  // the limit of RFC 2046
constexpr std::size_t head_bytes_max = 4096;

failure truncated_form() {
  return fail(errc::bad_request, "the multipart body is malformed or truncated");
}

/// Returns a parameter of a header like `a; NAME=value; b="value"`, quoted or not.
std::string parameter_of(std::string_view header, const std::string& name) {
  const auto low = text_rules::lower(header);
  for (std::size_t at = 0; (at = low.find(name + "=", at)) != std::string::npos; ++at) {
    if (at == 0 || (low[at - 1] != ' ' && low[at - 1] != ';')) continue;
    auto value = header.substr(at + name.size() + 1);
    if (!value.starts_with('"')) return std::string(value.substr(0, value.find_first_of("; \r\n")));
    value.remove_prefix(1);
    return std::string(value.substr(0, value.find('"')));
  }
  return {};
}

}  // namespace

bool multipart_reader::is_multipart(std::string_view content_type) {
  const auto begin = std::min(content_type.find_first_not_of(' '), content_type.size());
  return text_rules::lower(content_type.substr(begin, type_name.size())) == type_name;
}

multipart_reader::multipart_reader(std::string_view content_type, sink to)
    : between_("\r\n--" + parameter_of(content_type, "boundary")), to_(std::move(to)) {}

status multipart_reader::write(std::string_view part) {
  if (between_.size() < 5 || between_.size() > boundary_bytes_max + 4)
    return fail(errc::bad_request, "the multipart body has no boundary");
  kept_.append(part);
  for (;;) {
    auto more = step();
    MUSTER_TRY(more);
    if (!*more) return ok();
  }
}

/// Parses the next element. Returns false if more bytes are needed.
result<bool> multipart_reader::step() {
  if (at_ == place::over) {
    kept_.clear();
    return false;
  }
  if (at_ == place::content) return read_content();
  const auto too_long = kept_.size() > head_bytes_max;
  if (at_ == place::before) {
    const auto begin = kept_.find(between_);
    if (begin == std::string::npos) return too_long ? result<bool>(truncated_form()) : false;
    kept_.erase(0, begin + between_.size());
    at_ = place::head;
  }
  if (kept_.size() < 2) return false;
  if (kept_.starts_with("--")) {
    at_ = place::over;
    return true;
  }
  const auto end = kept_.find("\r\n\r\n");
  if (end == std::string::npos) return too_long ? result<bool>(truncated_form()) : false;
  const auto head = kept_.substr(0, end);
  kept_.erase(0, end + 4);
  at_ = place::content;
  MUSTER_TRY(to_.begin(parameter_of(head, "name"), parameter_of(head, "filename")));
  return true;
}

/// Passes on a part's content. The last bytes are held back until they are known not to be a
/// boundary.
result<bool> multipart_reader::read_content() {
  const auto end = kept_.find(between_);
  const bool is_last = end != std::string::npos;
  const auto size = is_last ? end : kept_.size() - std::min(kept_.size(), between_.size());
  if (size > 0) MUSTER_TRY(to_.take({kept_.data(), size}));
  kept_.erase(0, is_last ? end + between_.size() : size);
  if (is_last) at_ = place::head;
  return is_last;
}

status multipart_reader::finish() const {
  return at_ == place::over ? ok() : status(truncated_form());
}

}  // namespace muster::workflows
