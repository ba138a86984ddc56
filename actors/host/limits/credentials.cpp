#include "actors/host/limits/credentials.hpp"

#include "storage/disk/base64.hpp"

namespace muster::instances {

namespace {

bool is_credential_name(const std::string& name) {
  return !name.empty() && name.size() <= 255 && name != "." && name != ".." &&
         std::ranges::all_of(
             name, [](char c) { return c > ' ' && c <= '~' && c != '/' && c != ':' && c != '='; });
}

/// Accepts wrapped lines, and text without padding.
result<std::string> decode_credential(std::string text) {
  std::erase_if(text, [](char c) { return c == '\r' || c == '\n'; });
  text.erase(text.find_last_not_of('=') + 1);
  if (text.size() % 4 == 1 || text.find('=') != text.npos)
    return fail(errc::bad_request, "not base64");
  return storage::unbase64(text + std::string((4 - text.size() % 4) % 4, '='));
}

}  // namespace

result<string_map> credentials_of(const string_map& config) {
  string_map all;
  for (const auto& [key, value] : config) {
    const bool is_binary = key.starts_with("systemd.credential-binary.");
    if (value.empty() || !(is_binary || key.starts_with("systemd.credential."))) continue;
    const auto name = key.substr(key.find('.', key.find('.') + 1) + 1);
    if (!is_credential_name(name))
      return fail(errc::bad_request,
                  "Invalid credential name in " + key +
                      ": use an ASCII file name without spaces, colons or equals signs");
    const auto content = is_binary ? decode_credential(value) : value;
    if (!content) return fail(errc::bad_request, "The value of " + key + " is not valid Base64");
    if (!all.emplace(name, *content).second)
      return fail(errc::bad_request, "Set either " + key + " or systemd.credential-binary." + name);
  }
  return all;
}

result<std::string> oem_strings_of(const string_map& config) {
  constexpr std::size_t count_max = 255;
  constexpr std::size_t bytes_max = 48U << 10;  // all SMBIOS structures share 64 KiB
  constexpr std::string_view prefix = "smbios11.";
  const auto credentials = credentials_of(config);
  MUSTER_TRY(credentials);
  std::string strings;
  for (const auto& [key, value] : config)
    if (key.starts_with(prefix) && !value.empty())
      strings += key.substr(prefix.size()) + "=" + value + '\0';
  for (const auto& [name, content] : *credentials)
    strings += (value_in(config, "systemd.credential." + name).empty()
                    ? "io.systemd.credential.binary:" + name + "=" + storage::base64(content)
                    : "io.systemd.credential:" + name + "=" + content) +
               '\0';
  if (strings.empty()) return strings;
  const auto count = static_cast<std::size_t>(std::ranges::count(strings, '\0'));
  if (count > count_max || strings.size() > bytes_max)
    return fail(
        errc::bad_request,
        "A VM can have at most 255 smbios11.* and systemd.credential* keys with 48 KiB in total");
  // The header: type, header length, a handle that QEMU does not use, number of strings.
  return std::string{11, 5, 0, 0x0e, static_cast<char>(count)} + strings + '\0';
}

}  // namespace muster::instances
