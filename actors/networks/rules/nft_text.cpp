#include "actors/networks/rules/nft_text.hpp"

namespace muster::networks::nft {

namespace {

std::string comma_separated(const std::vector<std::string>& items) {
  std::string text;
  for (const auto& item : items) text += (text.empty() ? "" : ", ") + item;
  return text;
}

std::vector<std::string> range_texts(const std::vector<net::range>& ranges, int family) {
  std::vector<std::string> texts;
  for (const auto& one : net::merged(ranges))
    if (one.first.family == family) texts.push_back(one.text());
  return texts;
}

}  // namespace

std::string family_word(int family) { return family == 4 ? "ip" : "ip6"; }

std::string quoted(const std::string& interface_name) { return '"' + interface_name + '"'; }

std::string one_or_set(const std::vector<std::string>& items) {
  return items.size() > 1 ? "{ " + comma_separated(items) + " }" : comma_separated(items);
}

std::string addresses(const std::vector<net::range>& ranges, int family) {
  return one_or_set(range_texts(ranges, family));
}

std::string ports(const std::vector<net::port_range>& ranges) {
  std::vector<std::string> texts;
  for (const auto& one : net::merged(ranges)) texts.push_back(one.text());
  return one_or_set(texts);
}

std::string chain(const std::string& name, const std::string& hook, const std::string& rules) {
  return "chain " + name + " {\n" + (hook.empty() ? "" : "type " + hook + "; policy accept;\n") +
         rules + "}\n";
}

std::string address_set(const std::string& name, const std::vector<net::range>& ranges,
                        int family) {
  const auto elements = comma_separated(range_texts(ranges, family));
  return "set " + name + " {\ntype ipv" + std::to_string(family) + "_addr\nflags interval\n" +
         (elements.empty() ? "" : "elements = { " + elements + " }\n") + "}\n";
}

std::string table(const std::string& name, const std::string& objects) {
  return objects.empty() ? objects : "table " + name + " {\n" + objects + "}\n";
}

}  // namespace muster::networks::nft
