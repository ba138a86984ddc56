#include "tools/service/invitation.hpp"

#include "actors/node/join_token.hpp"
#include "schemas/texts/saved_text.hpp"
#include "storage/identity.hpp"
#include "tools/log.hpp"
#include "tools/service/notify.hpp"

namespace muster::tools {

namespace {

result<std::string> token_in(const std::string& file) {
  auto text = storage::read_file(file, 64u << 10);
  if (!text) return text.error();
  const auto pasted = texts::normalize_pasted_text(*text);  // perhaps over several lines
  const auto good = node::decode_join_token(pasted);
  const auto first = text->substr(0, text->find_first_of(" \r\n"));  // before a remark
  if (good || !node::decode_join_token(first))
    return good ? result<std::string>(pasted) : good.error();
  return first;
}

}  // namespace

std::string await_token(const invitation& by, const std::function<void()>& pause) {
  if (by.file.empty()) return by.token;
  std::string said;
  for (;;) {
    const auto token = token_in(by.file);
    if (token) return *token;
    if (said != token.error().detail)
      log_info("waiting for a token in " + by.file + ": " + (said = token.error().detail));
    tell_waiting("there is no token in " + by.file);
    pause();
  }
}

}  // namespace muster::tools
