#pragma once
#include <compare>
#include <optional>
#include <string>
#include <string_view>

/// Validated names that appear in commands and generated files. An object can only be created by
/// parsing, so it contains nothing but letters, digits and "-_.". Does no I/O.
namespace muster::net {

/// The name of a network interface: 1 to 15 characters, not beginning with a hyphen.
class interface_name {
public:
  static std::optional<interface_name> parse(std::string_view text);
  [[nodiscard]] const std::string& text() const { return text_; }
  auto operator<=>(const interface_name&) const = default;

private:
  explicit interface_name(std::string_view text) : text_(text) {}
  std::string text_;
};

/// A DNS name: labels of 1 to 63 characters, 253 characters in all, not beginning with a hyphen. A
/// final dot is accepted and dropped.
class dns_name {
public:
  static std::optional<dns_name> parse(std::string_view text);
  [[nodiscard]] const std::string& text() const { return text_; }
  auto operator<=>(const dns_name&) const = default;

private:
  explicit dns_name(std::string_view text) : text_(text) {}
  std::string text_;
};

}  // namespace muster::net
