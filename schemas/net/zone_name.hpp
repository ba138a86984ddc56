#pragma once
#include <compare>
#include <optional>
#include <string>
#include <string_view>

namespace muster::net {

/// A name in a DNS zone file or in nsd's configuration. Unlike a host name it may contain slashes,
/// as classless reverse zones do, and begin with the wildcard label "*". Labels have 1 to 63
/// characters, and the whole name has at most 253.
class zone_name {
public:
  /// Parses a name. A final dot is accepted and dropped.
  static std::optional<zone_name> parse(std::string_view text);
  [[nodiscard]] const std::string& text() const { return text_; }
  /// Returns the name with a final dot.
  [[nodiscard]] std::string absolute() const { return text_ + "."; }
  /// Returns this name with `labels` prepended ("LABELS.NAME"), or nothing if the result is
  /// invalid.
  [[nodiscard]] std::optional<zone_name> child(std::string_view labels) const;
  auto operator<=>(const zone_name&) const = default;

private:
  explicit zone_name(std::string_view text) : text_(text) {}
  std::string text_;
};

}  // namespace muster::net
