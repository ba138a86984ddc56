#include "actors/link/web/smtp_dialogue.hpp"

#include "schemas/basic/units.hpp"

namespace muster::web {

void smtp_dialogue::on_command(std::string_view line) {
  stage_ = line.starts_with("RCPT TO:") ? stage::recipient
           : line.starts_with("DATA\r") ? stage::message
           : line.starts_with("QUIT\r") ? stage::quit
                                        : stage::session;
  if (stage_ == stage::recipient) to_recipients_.emplace_back();
}

void smtp_dialogue::on_reply_line(std::string_view line) {
  constexpr std::size_t code_digits = 3;
  constexpr std::size_t kept_bytes = 1000;
  if (stage_ == stage::quit || line.size() <= code_digits) return;
  const auto code = units::number(line.substr(0, code_digits));
  if (!code) return;
  if (unfinished_.size() < kept_bytes) unfinished_ += line.substr(code_digits + 1, kept_bytes);
  if (line[code_digits] == '-') return;
  auto& reply = stage_ == stage::recipient ? to_recipients_.back()
                : stage_ == stage::message ? to_message_
                                           : to_session_;
  reply = {static_cast<int>(*code), excerpt_of(std::to_string(*code) + " " + unfinished_)};
  unfinished_.clear();
}

std::chrono::seconds smtp_dialogue::reply_timeout() const {
  using namespace std::chrono_literals;
  constexpr int send_the_message = 354;
  if (stage_ == stage::quit) return 5s;
  // The server may already have stored the mail, so a retry would duplicate it.
  return to_message_.code == send_the_message ? std::min(4 * usual_timeout_, 600s) : usual_timeout_;
}

std::vector<mail_outcome> smtp_dialogue::outcomes(const std::vector<std::string>& recipients,
                                                  const std::string& session_error) const {
  constexpr int first_error = 400;
  std::vector<mail_outcome> all;
  for (std::size_t n = 0; n < recipients.size(); ++n) {
    auto own = n < to_recipients_.size() ? to_recipients_[n] : smtp_reply{};
    if (own.code == 552)
      own.code = 452;  // "too many recipients" is temporary: RFC 5321, 4.5.3.1.10
    if (own.code >= first_error)
      all.push_back({own.code, "the mail server does not accept mail for " + recipients[n] + ": " +
                                   own.text});
    else if (to_message_.code >= first_error)
      all.push_back(
          {to_message_.code, "the mail server does not accept the message: " + to_message_.text});
    else if (own.code / 100 == 2 && to_message_.code / 100 == 2)
      all.push_back({to_message_.code});
    else
      all.push_back(
          {0, session_error + (to_session_.code >= first_error ? ": " + to_session_.text : "")});
  }
  return all;
}

}  // namespace muster::web
