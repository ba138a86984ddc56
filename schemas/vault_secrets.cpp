#include "schemas/vault_secrets.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/vault_plan.hpp"

#include <algorithm>

namespace muster {

namespace {

bool is_surrogate(char32_t c) { return c >= 0xD800 && c <= 0xDFFF; }

std::optional<std::u32string> code_points_of_utf16(std::string_view bytes, bool is_big_endian) {
  if (bytes.size() % 2 != 0) return std::nullopt;
  std::u32string all;
  for (std::size_t at = 0; at < bytes.size(); at += 2) {
    const char32_t high = static_cast<unsigned char>(bytes[at + (is_big_endian ? 0 : 1)]);
    const char32_t low = static_cast<unsigned char>(bytes[at + (is_big_endian ? 1 : 0)]);
    const char32_t c = high << 8U | low;
    if (c >= 0xDC00 && c <= 0xDFFF && !all.empty() && all.back() >= 0xD800 && all.back() < 0xDC00)
      all.back() = 0x10000 + ((all.back() - 0xD800) << 10U) + (c - 0xDC00);
    else
      all += c;
  }
  return all;
}

std::optional<std::u32string> code_points_of_utf8(std::string_view bytes) {
  constexpr char32_t smallest[]{0, 0x80, 0x800, 0x10000};
  std::u32string all;
  for (std::size_t at = 0; at < bytes.size();) {
    char32_t c = static_cast<unsigned char>(bytes[at++]);
    const unsigned more = c >= 0xF0 ? 3 : c >= 0xE0 ? 2 : c >= 0xC0 ? 1 : 0;
    if ((more == 0 && c >= 0x80) || c >= 0xF8 || more > bytes.size() - at) return std::nullopt;
    if (more != 0) c &= 0x3FU >> more;
    for (unsigned n = 0; n < more; ++n) {
      const char32_t next = static_cast<unsigned char>(bytes[at++]);
      if ((next & 0xC0U) != 0x80) return std::nullopt;
      c = c << 6U | (next & 0x3FU);
    }
    if (c < smallest[more] || c > 0x10FFFF) return std::nullopt;
    all += c;
  }
  return all;
}

std::string utf8_of_code_points(const std::u32string& all) {
  constexpr char32_t lead[]{0, 0xC0, 0xE0, 0xF0};
  std::string text;
  for (const char32_t c : all) {
    unsigned more = c >= 0x10000 ? 3 : c >= 0x800 ? 2 : c >= 0x80 ? 1 : 0;
    text += static_cast<char>(lead[more] | c >> (6 * more));
    while (more-- > 0) text += static_cast<char>(0x80U | (c >> (6 * more) & 0x3FU));
  }
  return text;
}

}  // namespace

result<std::string> decode_secret_file(std::string_view bytes) {
  // The characters that Go's strings.TrimSpace removes.
  constexpr std::u32string_view spaces =
      U" \t\n\v\f\r\x85\xA0\x1680\x2000\x2001\x2002\x2003\x2004\x2005\x2006\x2007\x2008\x2009"
      U"\x200A\x2028\x2029\x202F\x205F\x3000";
  const bool is_big_endian = bytes.starts_with("\xFE\xFF");
  auto text = is_big_endian || bytes.starts_with("\xFF\xFE")
                  ? code_points_of_utf16(bytes.substr(2), is_big_endian)
                  : code_points_of_utf8(bytes.substr(bytes.starts_with("\xEF\xBB\xBF") ? 3 : 0));
  if (!text ||
      std::any_of(text->begin(), text->end(), [](char32_t c) { return c == 0 || is_surrogate(c); }))
    return fail(errc::bad_request,
                "it is binary, not UTF-8 or UTF-16 text. Use a text key, such as the output of "
                "\"openssl rand -hex 24\"; \"restic key add\" adds one to an existing repository");
  text->erase(text->find_last_not_of(spaces) + 1);
  text->erase(0, text->find_first_not_of(spaces));
  if (text->empty()) return fail(errc::bad_request, "it is empty");
  return utf8_of_code_points(*text);
}

status check_vault_secret(const std::string& name, std::string_view value) {
  constexpr std::size_t secret_bytes_max = 64U << 10;
  if (name != vault_key && name != s3_id && name != s3_secret && name != ssh_key &&
      name != ssh_hosts)
    return fail(errc::bad_request, "A vault has no secret " + in_quotes(name) +
                                       ": key, s3.id, s3.secret, ssh.key, ssh.known_hosts");
  if (value.find('\0') != std::string_view::npos ||
      (name != ssh_hosts && value.size() > secret_bytes_max))
    return fail(errc::bad_request, "The secret " + in_quotes(name) +
                                       " must be text without NUL characters, of at most 64 KiB");
  return ok();
}

}  // namespace muster
