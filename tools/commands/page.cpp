#include "tools/cli/local_proxy.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"

#include <csignal>
#include <cstdio>

namespace muster::tools {

namespace {

struct page_options {
  std::string data_dir;
  std::uint16_t port = 0;
};

status open_page(const page_options& with) {
  MUSTER_TRY(ask_member(with.data_dir, "GET", "/internal/ready", ""));
  (void)::signal(SIGPIPE, SIG_IGN);
  return run_local_proxy(with.data_dir, with.port, [](const std::string& address) {
    std::printf("Open this address in a browser on this server. Press Ctrl-C to stop:\n  %s\n",
                address.c_str());
    (void)std::fflush(stdout);
  });
}

}  // namespace

void add_page(CLI::App& app, ended& how) {
  const auto with = std::make_shared<page_options>();
  auto* to = app.add_subcommand("page", "Open the web UI without a client certificate");
  add_data_dir(to, with->data_dir);
  to->add_option(
      "--port", with->port,
      "Listen at this port of 127.0.0.1, for example for ssh -L. Default: any free port");
  to->callback([with, &how] { how = end_of(open_page(*with)); });
}

}  // namespace muster::tools
