#include "schemas/texts/saved_text.hpp"

#include <cstdint>

namespace muster::texts {

namespace {

constexpr std::string_view utf8_mark = "\xEF\xBB\xBF";
constexpr std::string_view little_mark = "\xFF\xFE";
constexpr std::string_view big_mark = "\xFE\xFF";

void add_utf8(std::string& to, std::uint32_t c) {
  const auto rest = [&](int shift) { to += static_cast<char>(0x80 | ((c >> shift) & 0x3F)); };
  if (c < 0x80) {
    to += static_cast<char>(c);
  } else if (c < 0x800) {
    to += static_cast<char>(0xC0 | (c >> 6));
    rest(0);
  } else if (c < 0x10000) {
    to += static_cast<char>(0xE0 | (c >> 12));
    rest(6);
    rest(0);
  } else {
    to += static_cast<char>(0xF0 | (c >> 18));
    rest(12);
    rest(6);
    rest(0);
  }
}

std::string from_utf16(std::string_view bytes, bool is_big) {
  std::string out;
  const auto unit = [&](std::size_t at) {
    const auto a = static_cast<unsigned char>(bytes[at]);
    const auto b = static_cast<unsigned char>(bytes[at + 1]);
    return static_cast<std::uint32_t>(is_big ? a << 8 | b : b << 8 | a);
  };
  for (std::size_t i = 0; i + 1 < bytes.size(); i += 2) {
    auto c = unit(i);
    if (c >= 0xD800 && c < 0xDC00 && i + 3 < bytes.size()) {
      c = 0x10000 + ((c - 0xD800) << 10) + (unit(i + 2) - 0xDC00);
      i += 2;
    }
    add_utf8(out, c);
  }
  return out;
}

std::string as_utf8(std::string_view bytes) {
  if (bytes.starts_with(utf8_mark)) return std::string(bytes.substr(utf8_mark.size()));
  if (bytes.starts_with(little_mark)) return from_utf16(bytes.substr(2), false);
  if (bytes.starts_with(big_mark)) return from_utf16(bytes.substr(2), true);
  return std::string(bytes);
}

void replace_all(std::string& in, std::string_view what, std::string_view by) {
  for (auto at = in.find(what); at != std::string::npos; at = in.find(what, at + by.size()))
    in.replace(at, what.size(), by);
}

}  // namespace

std::string normalize_saved_text(std::string_view bytes) {
  auto text = as_utf8(bytes);
  replace_all(text, "\r\n", "\n");
  replace_all(text, "\xC2\xA0", " ");
  return text;
}

std::string normalize_pasted_text(std::string_view bytes) {
  auto text = normalize_saved_text(bytes);
  std::erase_if(text, [](char c) {
    return std::string_view(" \t\r\n\"'`").find(c) != std::string_view::npos;
  });
  return text;
}

}  // namespace muster::texts
