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

status probe(const probe_options& with) {
  const auto deadline = clock::now() + std::chrono::milliseconds(2800);
  auto own = probe_identity(with);
  if (!own) return own.error();
  tls::dial_options to;
  to.host_port = with.address;
  to.own = &*own;
  to.deadline = deadline;
  auto stream = tls::dial(to);
  if (!stream) return stream.error();
  tls::http_request ask;
  ask.target = "/internal/probe";
  if (auto up = tls::upgrade(**stream, ask, "muster-probe", deadline); !up) return up.error();
  auto report = link::ask_probe(
      *stream, std::chrono::duration_cast<std::chrono::milliseconds>(deadline - clock::now()));
  if (!report) return report.error();
  std::string members;
  for (const auto& m : report->members) members += (members.empty() ? "" : ", ") + m;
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
  return ok();
}

}  // namespace

void add_probe(CLI::App& app, ended& how) {
  const auto with = std::make_shared<probe_options>();
  auto* to = app.add_subcommand("probe", "Ask a member directly for its role and log position");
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
