#include "actors/state/networks/zone_entries.hpp"

#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>
#include <iterator>
#include <vector>

namespace muster::state {

namespace {

/// The syntax of a DNS record type's value. Each character of `parts` stands for one field: '4' and
/// '6' an IP address, 'd' a domain name, 'n' a 16-bit number, 'w' a word, 'x' hexadecimal digits
/// and 't' a text. 'x' and 't' may repeat up to the end of the value.
struct entry_form {
  std::string_view type;
  std::string_view parts;
};
constexpr entry_form forms[]{{"A", "4"},      {"AAAA", "6"},    {"CAA", "nwt"},   {"CNAME", "d"},
                             {"DS", "nnnx"},  {"MX", "nd"},     {"NS", "d"},      {"PTR", "d"},
                             {"SRV", "nnnd"}, {"SSHFP", "nnx"}, {"TLSA", "nnnx"}, {"TXT", "t"}};

constexpr std::size_t text_max = 255;  ///< maximum length of one character string in a record

struct word {
  std::string text;
  bool is_quoted = false;
};

/// Splits a value at blanks outside quotes. Returns nothing if a quote is not closed.
std::optional<std::vector<word>> split_words(const std::string& value) {
  std::vector<word> all;
  for (std::size_t i = 0; i < value.size();) {
    if (value[i] == ' ' || value[i] == '\t') {
      ++i;
      continue;
    }
    word w{{}, value[i] == '"'};
    for (i += w.is_quoted ? 1 : 0; i < value.size(); ++i) {
      if (w.is_quoted ? value[i] == '"' : value[i] == ' ' || value[i] == '\t') break;
      if (value[i] == '\\' && i + 1 < value.size()) ++i;
      w.text += value[i];
    }
    if (w.is_quoted && i++ == value.size()) return std::nullopt;
    all.push_back(std::move(w));
  }
  return all;
}

std::string quoted_text(const std::string& text) {
  std::string all = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') all += '\\';
    all += c;
  }
  return all + "\"";
}

/// Returns the word in zone file syntax for the field type `form` (see `entry_form`); empty if the
/// word is invalid.
std::string part_of(char form, const word& w) {
  const auto address = form == '4' || form == '6' ? ip_text::parse_one(w.text) : std::nullopt;
  if (address) return address->family == form - '0' ? ip_text::text_of(*address) : std::string{};
  constexpr std::uint64_t number_max = 65535;
  const auto consists_of = [&](std::string_view allowed) {
    return w.text.find_first_not_of(allowed) == std::string::npos ? w.text : std::string{};
  };
  switch (form) {
    case 'd':
      if (w.text == ".") return w.text;
      if (!is_domain_name(w.text)) return {};
      return w.text.ends_with('.') ? w.text : w.text + ".";
    case 'n':
      return units::number(w.text, number_max) ? w.text : std::string{};
    case 'w':
      return consists_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789");
    case 'x':
      return w.text.size() % 2 == 0 ? consists_of("abcdefABCDEF0123456789") : std::string{};
    case 't':
      return w.text.size() <= text_max && text_rules::is_line(w.text) ? quoted_text(w.text)
                                                                      : std::string{};
    default:
      return {};
  }
}

}  // namespace

bool is_domain_name(std::string_view name) {
  constexpr std::size_t label_length_max = 63;
  constexpr std::size_t name_max = 253;
  if (name.ends_with('.')) name.remove_suffix(1);
  if (name.empty() || name.size() > name_max) return false;
  for (std::size_t at = 0; at <= name.size();) {
    const auto dot = std::min(name.find('.', at), name.size());
    const auto label = name.substr(at, dot - at);
    const bool fits = std::all_of(label.begin(), label.end(), [](char c) {
      return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
             c == '-' || c == '_';
    });
    if (label.empty() || label.size() > label_length_max || !fits) return false;
    at = dot + 1;
  }
  return true;
}

bool has_several_caa_values(const zone_entry& e) {
  constexpr std::size_t flags_tag_and_value = 3;
  return e.type == "CAA" &&
         split_words(e.value).value_or(std::vector<word>{}).size() > flags_tag_and_value;
}

result<std::string> entry_text(const zone_entry& e) {
  const auto bad = [](const std::string& why) {
    return fail(errc::bad_request, "Bad zone record entry: " + why);
  };
  const auto* form = std::find_if(std::begin(forms), std::end(forms),
                                  [&](const entry_form& f) { return f.type == e.type; });
  if (form == std::end(forms)) return bad("unknown type " + in_quotes(e.type));
  const auto words = split_words(e.value);
  const auto unfit = bad(in_quotes(e.value.substr(0, 200)) + " is not a valid value of type " +
                         std::string(e.type));
  if (!words || words->size() < form->parts.size()) return unfit;
  std::string text;
  for (std::size_t i = 0; i < words->size(); ++i) {
    const char part = form->parts[std::min(i, form->parts.size() - 1)];
    const bool has_more = i >= form->parts.size() && part != 'x' && part != 't';
    const auto one = has_more ? std::string{} : part_of(part, (*words)[i]);
    if (one.empty()) return unfit;
    text += (text.empty() ? "" : " ") + one;
  }
  return text;
}

}  // namespace muster::state
