#pragma once
#include <compare>
#include <optional>
#include <string>
#include <string_view>

namespace muster::net {

/// A name in a DNS zone file or in nsd's configuration. Unlike a host name it may contain slashes,
/// as classless reverse zones do, and begin with the wildcard label "*". Labels have 1 to 63
/// characters, the name at most 253. Pure.
class zone_name {
public:
  /// Accepts and drops a final dot.
  static std::optional<zone_name> parse(std::string_view text);
  [[nodiscard]] const std::string& text() const { return text_; }
  /// Returns the name with a final dot.
  [[nodiscard]] std::string absolute() const { return text_ + "."; }
  /// Returns "LABELS.NAME"; fails if that is not a valid name.
  [[nodiscard]] std::optional<zone_name> child(std::string_view labels) const;
  auto operator<=>(const zone_name&) const = default;

private:
  explicit zone_name(std::string_view text) : text_(text) {}
  std::string text_;
};

}  // namespace muster::net
