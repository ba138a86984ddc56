#include "schemas/config_key.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>
#include <cctype>

namespace muster {

const config_key* find_key(std::span<const config_key> all, std::string_view key) {
  // Keys below "user." are free-form, except "user.placement.", where only known keys match.
  const bool is_free = !key.starts_with("user.placement.");
  const auto at = std::find_if(all.begin(), all.end(), [&](const config_key& k) {
    if (!key.starts_with(k.name.front())) return false;
    if (const auto at_name = k.name.find(".NAME."); at_name != k.name.npos) {
      const auto dot = key.find('.', at_name + 1);
      return key.starts_with(k.name.substr(0, at_name + 1)) && dot != key.npos &&
             key.substr(dot) == k.name.substr(k.name.find('.', at_name + 1));
    }
    return k.name.ends_with('.') && is_free ? key.starts_with(k.name) : key == k.name;
  });
  return at == all.end() ? nullptr : &*at;
}

bool values::is_any(std::string_view) { return true; }
bool values::is_flag(std::string_view value) { return units::flag(value).has_value(); }
bool values::is_count(std::string_view value) {
  return units::number(value, 1ULL << 31).has_value();
}
bool values::is_size(std::string_view value) { return units::bytes(value).has_value(); }
bool values::is_seconds(std::string_view value) {
  return units::number(value, 100'000'000).has_value();
}
bool values::is_priority(std::string_view value) { return units::number(value, 10).has_value(); }

/// Accepts only a unicast MAC address that is not all zeros.
bool values::is_mac(std::string_view value) {
  if (value.size() != 17 || value.find_first_not_of("0:") == std::string_view::npos ||
      std::string_view("02468aceACE").find(value[1]) == std::string_view::npos)
    return false;
  for (std::size_t i = 0; i < value.size(); ++i)
    if (i % 3 == 2 ? value[i] != ':' : !std::isxdigit(static_cast<unsigned char>(value[i])))
      return false;
  return true;
}
bool values::is_mtu(std::string_view value) {
  return units::number(value, 65535).value_or(0) >= 68;
}

bool values::is_plain(std::string_view value) {
  return value.size() <= 64 && value.find_first_of(" \t\r\n/'\";{}") == std::string::npos &&
         !value.starts_with('-');
}
bool values::is_one_of(std::string_view value, std::initializer_list<std::string_view> all) {
  return std::find(all.begin(), all.end(), value) != all.end();
}
bool values::is_span(std::string_view value) { return units::span_ms(value).has_value(); }

}  // namespace muster
