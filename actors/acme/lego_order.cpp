#include "actors/acme/lego_order.hpp"

#include "actors/host/process/process.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"

#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <sstream>
#include <sys/stat.h>
#include <sys/wait.h>

namespace muster::acme {

namespace {

namespace fs = std::filesystem;
constexpr std::chrono::minutes order_timeout(30);

/// Returns the content of the files below a directory, which may be missing, by relative path.
string_map files_below(const std::string& directory) {
  string_map files;
  std::error_code failed;
  for (fs::recursive_directory_iterator at(directory, failed); at != fs::end(at);
       at.increment(failed))
    if (const auto content =
            at->is_regular_file(failed) ? storage::read_file(at->path()) : std::string();
        content && !content->empty())
      files[at->path().lexically_relative(directory)] = *content;
  return files;
}

/// Values that are too short for a credential stay, because they would match all over the text.
void mask_value(std::string& text, const std::string& value) {
  constexpr std::string_view mask = "(masked)";
  if (value.size() < 6) return;
  for (auto at = text.find(value); at != text.npos; at = text.find(value, at + mask.size()))
    text.replace(at, value.size(), mask);
}

}  // namespace

lego_order::~lego_order() {
  if (process_ != 0) {
    ::kill(-process_, SIGKILL);
    host::wait_for_end(process_);
  }
  std::error_code removed_by_next_order;
  fs::remove_all(directory_, removed_by_next_order);
}

std::vector<std::string> lego_order::command() const {
  std::vector<std::string> all{"lego", "--accept-tos", "--path=" + directory_,
                               "--server=" + with_.service, "--email=" + with_.email};
  for (const auto& name : with_.domains) all.push_back("--domains=" + name);
  if (!with_.binding_id.empty())
    all.insert(all.end(), {"--eab", "--kid=" + with_.binding_id, "--hmac=" + with_.binding_key});
  if (with_.uses_dns) {
    all.push_back("--dns=" + with_.dns_provider);
    for (const auto& resolver : with_.resolvers) all.push_back("--dns.resolvers=" + resolver);
    if (!with_.checks_propagation) all.emplace_back("--dns.disable-cp");
  } else {
    all.insert(all.end(), {"--http", "--http.webroot=" + directory_});
  }
  all.emplace_back("run");
  return all;
}

status lego_order::start(const string_map& account) {
  const auto cannot_create = [this] {
    return fail(errc::refused, "cannot create " + directory_ + ": " + std::strerror(errno));
  };
  std::error_code reported_by_next_step;
  fs::remove_all(directory_, reported_by_next_step);
  if (::mkdir(directory_.c_str(), 0700) != 0) return cannot_create();
  for (const auto& [name, content] : account) {
    const fs::path file = directory_ + "/accounts/" + name;
    fs::create_directories(file.parent_path(), reported_by_next_step);
    MUSTER_TRY(storage::write_file_durably(file, content));
  }
  const storage::descriptor output(
      ::open((directory_ + "/output").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  if (output.fd < 0) return cannot_create();
  const auto started =
      host::start_program(command(), with_.environment, {-1, output.fd, output.fd}, "lego");
  MUSTER_TRY(started);
  process_ = *started;
  deadline_ = std::chrono::steady_clock::now() + order_timeout;
  return ok();
}

/// Returns the last entry of lego's log, without its time and without credentials.
std::string lego_order::error_output() const {
  constexpr std::string_view time_example = "2000/01/01 00:00:00 ";
  const auto output = storage::read_file(directory_ + "/output");
  std::istringstream lines(output ? *output : output.error().detail);
  std::string entry;
  for (std::string line; std::getline(lines >> std::ws, line);)
    if (line.size() > time_example.size() && line[4] == '/' && line[7] == '/')
      entry = line.substr(time_example.size());
    else
      entry += " " + line;
  for (const auto& variable : with_.environment)
    mask_value(entry, variable.substr(variable.find('=') + 1));
  mask_value(entry, with_.binding_key);
  std::ranges::replace_if(entry, [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
  return entry;
}

result<tls::pem_pair> lego_order::read_certificate() const {
  const auto files = files_below(directory_ + "/certificates");
  for (const auto& [name, content] : files)
    if (tls::pem_pair pair{value_in(files, fs::path(name).replace_extension("crt").string()),
                           content};
        name.ends_with(".key") && tls::is_pair(pair))
      return pair;
  return fail(errc::refused, "lego: " + error_output());
}

const std::optional<result<tls::pem_pair>>& lego_order::poll(const string_map& account) {
  if (outcome_) return outcome_;
  if (process_ == 0) {
    if (const auto started = start(account); !started) outcome_ = started.error();
  } else if (::waitpid(process_, nullptr, WNOHANG) != 0) {
    process_ = 0;
    outcome_ = read_certificate();
  } else if (std::chrono::steady_clock::now() > deadline_) {
    outcome_ = fail(errc::timed_out, "lego timed out: " + error_output());
  }
  return outcome_;
}

string_map lego_order::challenges() const {
  return files_below(directory_ + "/.well-known/acme-challenge");
}
string_map lego_order::account() const { return files_below(directory_ + "/accounts"); }

}  // namespace muster::acme
