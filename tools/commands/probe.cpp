#include "actors/link/probe.hpp"

#include "actors/link/tls/https_client.hpp"
#include "actors/link/tls/tls_identity.hpp"
#include "storage/identity.hpp"
#include "tools/commands/commands.hpp"

#include <cstdio>

namespace muster::tools {

namespace {

using clock = tls::clock;

struct probe_options {
  std::string data_dir;
  std::string address;
  std::string certificate;
  std::string key;
};

result<tls::pem_pair> probe_identity(const probe_options& with) {
  if (with.certificate.empty()) return tls::load(with.data_dir, "server");
  auto certificate = storage::read_file(with.certificate);
  if (!certificate) return certificate.error();
  auto key = storage::read_file(with.key);
  if (!key) return key.error();
  return tls::pem_pair{*certificate, *key};
}

std::string comma_list(const std::vector<std::string>& parts) {
  std::string text;
  for (const auto& part : parts) text += (text.empty() ? "" : ", ") + part;
  return text;
}

/// Prints a line for each actor, and fails if an actor has not answered.
status print_actors(const codec::probe_report& report) {
  std::vector<std::string> silent;
  for (const auto& actor : report.actors) {
    const auto waited_ms = static_cast<double>(actor.waited_us) / 1000;
    const auto which = [&](const std::vector<std::string>& parts) {
      return parts == std::vector{actor.name} ? std::string() : " (" + comma_list(parts) + ")";
    };
    std::printf("actor      %s: ", actor.name.c_str());
    if (!actor.stuck.empty())
      std::printf("STUCK%s, no answer for %.1f s", which(actor.stuck).c_str(), waited_ms / 1000);
    else if (!actor.stopped.empty())
      std::printf("NOT RUNNING%s", which(actor.stopped).c_str());
    else
      std::printf("answered in %.2f ms", waited_ms);
    for (const auto& [name, value] : actor.facts)
      std::printf("; %s: %s", name.c_str(), value.c_str());
    std::printf("\n");
    if (!actor.stuck.empty() || !actor.stopped.empty()) silent.push_back(actor.name);
  }
  std::fflush(stdout);
  if (silent.empty()) return ok();
  return fail(errc::unavailable,
              "These actors of member \"" + report.name +
                  "\" do not answer: " + comma_list(silent) +
                  ". Check the member's log and disks, and restart musterd if the "
                  "next probe shows the same");
}

/// The kernel accepts connections for a daemon that does not run, so silence has several causes.
failure explain_silence(failure why, const std::string& address) {
  if (why.code == errc::timed_out)
    why.detail += ". If the server at " + address +
                  " is reachable, its HTTP front is stuck, or all of musterd is stopped";
  return why;
}

status probe(const probe_options& with) {
  const auto deadline = clock::now() + std::chrono::milliseconds(2800);
  auto own = probe_identity(with);
  if (!own) return own.error();
  tls::dial_options to;
  to.host_port = with.address;
  to.own = &*own;
  to.deadline = deadline;
  auto stream = tls::dial(to);
  if (!stream) return explain_silence(stream.error(), with.address);
  tls::http_request ask;
  ask.target = "/internal/probe";
  if (auto up = tls::upgrade(**stream, ask, "muster-probe", deadline); !up)
    return explain_silence(up.error(), with.address);
  auto report = link::ask_probe(
      *stream, std::chrono::duration_cast<std::chrono::milliseconds>(deadline - clock::now()));
  if (!report) return report.error();
  const auto members = comma_list(report->members);
  std::printf(
      "name       %s\nversion    %s\nrole       %s\nterm       %llu\nleader     %s\ncommit     "
      "%llu\n"
      "applied    %llu\nmembers    %s\nuptime     %.1f s\n",
      report->name.c_str(), report->version.c_str(), report->role.c_str(),
      static_cast<unsigned long long>(report->term.value),
      report->leader.empty() ? "none" : report->leader.c_str(),
      static_cast<unsigned long long>(report->commit.value),
      static_cast<unsigned long long>(report->applied.value), members.c_str(),
      static_cast<double>(report->uptime_ms) / 1000);
  return print_actors(*report);
}

}  // namespace

void add_probe(CLI::App& app, ended& how) {
  const auto with = std::make_shared<probe_options>();
  auto* to = app.add_subcommand(
      "probe", "Ask a member directly for its role, its log position and its actors");
  to->add_option("ADDRESS", with->address, "Address of the member")
      ->type_name("HOST:PORT")
      ->required();
  add_data_dir(to, with->data_dir)->required(false);
  auto* certificate = to->add_option("--cert", with->certificate,
                                     "Authenticate with this certificate, not this server's");
  to->add_option("--key", with->key, "Private key of that certificate")->needs(certificate);
  to->callback([with, &how] { how = end_of(probe(*with)); });
}

}  // namespace muster::tools
