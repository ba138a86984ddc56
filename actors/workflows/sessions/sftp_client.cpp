#include "actors/workflows/sessions/sftp_client.hpp"

#include <poll.h>

namespace muster::workflows {

namespace {

constexpr std::chrono::seconds silence_max{30};
constexpr int unheard_max = 8;
constexpr std::size_t names_bytes_max = 16u << 20;

failure refusal(sftp::packet_reader& in, sftp::outcome& code) {
  code = static_cast<sftp::outcome>(in.number());
  const std::string text(in.text());
  if (code == sftp::outcome::no_such_file) return fail(errc::not_found, text);
  if (code == sftp::outcome::permission_denied) return fail(errc::forbidden, text);
  return fail(errc::refused, text);
}

failure nonsense() { return fail(errc::corrupt, "the file server sent a malformed response"); }

sftp::packet_writer about(sftp::kind what) { return {what, 0}; }

/// Makes the server apply the mode of a new file without its umask.
sftp::attributes with_exact_mode(sftp::attributes first) {
  if (first.mode && !first.owner) first.owner = {sftp::same_owner, sftp::same_owner};
  return first;
}

}  // namespace

result<std::unique_ptr<sftp_client>> sftp_client::begin(std::shared_ptr<tls::stream> on) {
  std::unique_ptr<sftp_client> c(new sftp_client(std::move(on)));
  sftp::packet_writer hello(sftp::kind::init, sftp::protocol_version);
  if (auto sent = c->send(hello); !sent) return sent.error();
  auto said = c->answer();
  if (!said) return said.error();
  if (said->empty() || static_cast<sftp::kind>(said->front()) != sftp::kind::version)
    return nonsense();
  return c;
}

status sftp_client::send(sftp::packet_writer& packet) {
  auto sent = on_->write_all(packet.take(), tls::clock::now() + silence_max);
  is_broken_ = is_broken_ || !sent;
  if (sent) return ok();
  return fail(errc::unavailable,
              "the files cannot be reached any more: the instance was started, stopped or removed, "
              "or its member went offline; check the result before you retry");
}

/// A packet without its length.
result<std::string> sftp_client::answer() {
  std::string part(64u << 10, '\0');
  for (;;) {
    if (const auto packet = in_.next()) {
      std::string whole(*packet);
      in_.forget();
      return whole;
    }
    auto n = in_.is_broken() ? result<std::size_t>(nonsense())
                             : on_->read(part.data(), part.size(), tls::clock::now() + silence_max);
    if (n && *n != 0) {
      in_.add({part.data(), *n});
      continue;
    }
    is_broken_ = true;
    if (!n) return n.error();
    return fail(errc::unavailable,
                "the connection to the file server was closed: the instance was started, stopped "
                "or removed, or its member went offline; check the result before you retry");
  }
}

result<std::string> sftp_client::ask(sftp::packet_writer& packet, sftp::kind wanted) {
  if (auto sent = send(packet); !sent) return sent.error();
  auto whole = answer();
  if (!whole) return whole;
  sftp::packet_reader in(*whole);
  const auto what = static_cast<sftp::kind>(in.byte());
  in.number();
  if (what == wanted && what != sftp::kind::status && in.is_good()) return whole->substr(5);
  if (what == sftp::kind::status) return refusal(in, told_);
  is_broken_ = true;
  return nonsense();
}

status sftp_client::heard() {
  auto whole = answer();
  if (!whole) return whole.error();
  sftp::packet_reader in(*whole);
  const auto what = static_cast<sftp::kind>(in.byte());
  in.number();
  is_broken_ = is_broken_ || what != sftp::kind::status;
  if (what != sftp::kind::status) return nonsense();
  auto why = refusal(in, told_);
  return told_ == sftp::outcome::ok ? ok() : status(std::move(why));
}

status sftp_client::hear_all() {
  status first = ok();
  for (; unheard_ > 0 && !is_broken_; --unheard_)
    if (auto one = heard(); first && !one) first = one;
  return first;
}

status sftp_client::order(sftp::packet_writer& packet) {
  if (auto sent = send(packet); !sent) return sent;
  return heard();
}

result<std::string> sftp_client::one_name(sftp::packet_writer& packet) {
  auto body = ask(packet, sftp::kind::name);
  if (!body) return body;
  sftp::packet_reader in(*body);
  in.number();
  return std::string(in.text());
}

result<sftp::attributes> sftp_client::look(const std::string& path, bool follows_links) {
  auto packet = about(follows_links ? sftp::kind::stat : sftp::kind::lstat);
  auto body = ask(packet.text(path), sftp::kind::attributes);
  if (!body) return body.error();
  return sftp::packet_reader(*body).about();
}

result<std::string> sftp_client::read_link(const std::string& path) {
  auto packet = about(sftp::kind::readlink);
  return one_name(packet.text(path));
}

result<std::string> sftp_client::clean(const std::string& path) {
  auto packet = about(sftp::kind::realpath);
  return one_name(packet.text(path));
}

result<std::vector<std::string>> sftp_client::list(const std::string& path) {
  auto begin = about(sftp::kind::opendir);
  auto opened = ask(begin.text(path), sftp::kind::handle);
  if (!opened) return opened.error();
  const std::string folder(sftp::packet_reader(*opened).text());
  std::vector<std::string> names;
  std::size_t bytes = 0;
  status more = ok();
  told_ = sftp::outcome::ok;
  const auto end = tls::clock::now() + 2 * silence_max;
  while (more) {
    auto next = about(sftp::kind::readdir);
    auto body = ask(next.text(folder), sftp::kind::name);
    if (!body) {
      more = body.error();
      break;
    }
    sftp::packet_reader in(*body);
    for (auto count = in.number(); count > 0 && in.is_good(); --count) {
      const std::string name(in.text());
      in.text();
      in.about();
      bytes += std::max<std::size_t>(name.size(), 8);  // a guest may send empty ones
      if (name != "." && name != "..") names.push_back(name);
    }
    if (bytes > names_bytes_max)
      more = fail(errc::too_large, "the directory contains too many files");
    if (tls::clock::now() > end) more = fail(errc::timed_out, "the directory listing does not end");
  }
  const bool is_over = told_ == sftp::outcome::end_of_file;
  const auto closed = close(folder);
  if (!is_over) return more.error();
  return closed ? result<std::vector<std::string>>(std::move(names)) : closed.error();
}

status sftp_client::make_folder(const std::string& path, const sftp::attributes& first) {
  auto packet = about(sftp::kind::mkdir);
  return order(packet.text(path).about(with_exact_mode(first)));
}

status sftp_client::change(const std::string& path, const sftp::attributes& to) {
  auto packet = about(sftp::kind::setstat);
  return order(packet.text(path).about(to));
}

status sftp_client::make_link(const std::string& path, const std::string& to) {
  auto packet = about(sftp::kind::symlink);
  return order(packet.text(to).text(path));
}

status sftp_client::make_hard_link(const std::string& path, const std::string& to) {
  auto packet = about(sftp::kind::extended);
  return order(packet.text("hardlink@openssh.com").text(to).text(path));
}

status sftp_client::change_link(const std::string& path, const sftp::attributes& to) {
  auto packet = about(sftp::kind::extended);
  return order(packet.text(sftp::change_link_name).text(path).about(to));
}

status sftp_client::set_xattr(const std::string& path, const std::string& name,
                              std::string_view value) {
  auto packet = about(sftp::kind::extended);
  return order(packet.text(sftp::set_xattr_name).text(path).text(name).text(value));
}

status sftp_client::remove_xattr(const std::string& path, const std::string& name) {
  auto packet = about(sftp::kind::extended);
  return order(packet.text(sftp::remove_xattr_name).text(path).text(name));
}

status sftp_client::remove(const std::string& path) {
  const auto is = look(path, false);
  if (!is) return is.error();
  constexpr std::uint32_t type_bits = 0170000;
  constexpr std::uint32_t folder = 0040000;
  auto packet =
      about((is->mode.value_or(0) & type_bits) == folder ? sftp::kind::rmdir : sftp::kind::remove);
  return order(packet.text(path));
}

status sftp_client::put(const std::string& path, std::uint32_t how, const sftp::attributes& first,
                        std::string_view data) {
  auto packet = about(sftp::kind::extended);
  return order(packet.text(sftp::put_name).text(path).number(how).about(first).text(data));
}

result<std::string> sftp_client::open(const std::string& path, std::uint32_t how,
                                      const sftp::attributes& first) {
  auto packet = about(sftp::kind::open);
  auto body = ask(packet.text(path).number(how).about(with_exact_mode(first)), sftp::kind::handle);
  if (!body) return body;
  return std::string(sftp::packet_reader(*body).text());
}

result<std::string> sftp_client::stage(const std::string& path, std::uint32_t how,
                                       const sftp::attributes& first) {
  auto packet = about(sftp::kind::extended);
  told_ = sftp::outcome::ok;
  auto body =
      ask(packet.text(sftp::stage_name).text(path).number(how).about(first), sftp::kind::handle);
  if (!body && told_ == sftp::outcome::unsupported) return std::string{};
  if (!body) return body;
  return std::string(sftp::packet_reader(*body).text());
}

status sftp_client::commit(const std::string& file) {
  if (auto written = hear_all(); !written) return written;
  auto packet = about(sftp::kind::extended);
  return order(packet.text(sftp::commit_name).text(file));
}

result<std::string> sftp_client::read(const std::string& file, std::uint64_t from) {
  auto packet = about(sftp::kind::read);
  told_ = sftp::outcome::ok;
  auto body = ask(packet.text(file).large(from).number(sftp::data_bytes_max), sftp::kind::data);
  if (!body && told_ == sftp::outcome::end_of_file) return std::string{};
  if (!body) return body;
  return std::string(sftp::packet_reader(*body).text());
}

status sftp_client::write(const std::string& file, std::uint64_t to, std::string_view data) {
  auto packet = about(sftp::kind::write);
  if (auto sent = send(packet.text(file).large(to).text(data)); !sent) return sent;
  if (++unheard_ < unheard_max) return ok();
  --unheard_;
  return heard();
}

status sftp_client::close(const std::string& file) {
  auto packet = about(sftp::kind::close);
  if (auto sent = send(packet.text(file)); !sent) return sent;
  ++unheard_;
  return hear_all();
}

/// Nothing is on its way: what comes is the end.
bool sftp_client::has_ended() const {
  pollfd p{on_->fd(), POLLIN, 0};
  return is_broken_ || unheard_ != 0 || ::poll(&p, 1, 0) != 0;
}

}  // namespace muster::workflows
