#include "actors/node/join_token.hpp"
#include "http/config/member_config.hpp"
#include "schemas/applications.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "tools/commands/commands.hpp"
#include "tools/commands/member_keys.hpp"
#include "tools/init.hpp"
#include "tools/own_member.hpp"
#include "tools/service/own_address.hpp"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <unistd.h>

/// What makes a server that runs the first member of a cluster, or one more.
namespace muster::tools {

namespace {

constexpr const char* cluster = "/1.0/cluster";

struct begin_options {
  std::string data_dir;
  std::string name;
  std::string address;
  std::string token;
  std::vector<std::string> networks;  ///< NAME:KEY=VALUE
  std::vector<std::string> pools;
  bool is_witness = false;
};

/// What `--name` is without it.
result<std::string> name_of_server(const std::string& data_dir) {
  auto shown = ask_member(data_dir, "GET", "/1.0", "");
  if (!shown) return shown.error();
  const auto name = json_at(json_at(*shown, "environment").value_or("{}"), "server_name");
  return name.value_or("");
}

status enable(const begin_options& with) {
  auto address = own_address(with.address, [] { ::usleep(200'000); });
  if (!address) return address.error();
  auto name = with.name.empty() ? name_of_server(with.data_dir) : with.name;
  if (!name) return name.error();
  json_writer config;
  config.begin_object().field("config", string_map{{"core.https_address", *address}});
  if (auto set = ask_member(with.data_dir, "PATCH", "/1.0", config.end_object().take()); !set)
    return set.error();
  json_writer w;
  w.begin_object().field("server_name", *name).field("enabled", true).end_object();
  return have_member_do(with.data_dir, "PUT", cluster, w.take());
}

/// Prints the command that points the incus client at this server, unless it finds it already.
void print_client_hint(const std::string& data_dir) {
  const char* chosen = std::getenv("INCUS_DIR");
  if (std::error_code none;
      std::filesystem::equivalent(chosen ? chosen : "/var/lib/incus", data_dir, none))
    return;
  std::cout << "To use the incus client here, run: export INCUS_DIR="
            << join_command({std::filesystem::absolute(data_dir)}) << "\n";
}

void print_pool_hint(const std::string& data_dir) {
  const auto pool = ask_member(data_dir, "GET", "/1.0/storage-pools/default", "");
  if (!pool || json_at(*pool, "driver") != "dir") return;
  std::cout << "The pool \"default\" is a directory. A btrfs pool suits replicas better, because "
               "its syncs need not scan files. To use one, run before other servers join:\n"
               "  incus storage create data btrfs size=100GiB  # or source=DISK\n"
               "  incus profile device set default root pool=data\n";
}

status init(const begin_options& with) {
  if (!with.address.empty())
    if (auto enabled = enable(with); !enabled) return enabled;
  if (auto made = init_storage(with.data_dir); !made) return made;
  std::cout
      << (with.address.empty()
              ? "This server is ready. Next, create a network for its instances: `incus network "
                "create br0`, and `incus profile device add default eth0 nic network=br0 "
                "name=eth0`.\n"
              : "The cluster has its first member. Next, for each other server: `muster token "
                "NAME` here, and `muster join TOKEN` there.\n");
  print_pool_hint(with.data_dir);
  print_client_hint(with.data_dir);
  return ok();
}

status join(const begin_options& with) {
  const auto token = node::decode_join_token(with.token);
  if (!token) return token.error();
  auto address = with.address.empty() ? address_towards(token->addresses)
                                      : own_address(with.address, [] { ::usleep(200'000); });
  if (!address) return address.error();
  json_writer w;
  w.begin_object().field("enabled", true).field("server_name", token->server_name);
  w.field("server_address", *address)
      .field("cluster_token", with.token)
      .field("witness", with.is_witness);
  if (auto written = write_member_config(w, with.networks, with.pools); !written) return written;
  w.end_object();
  const auto joined = run_operation(with.data_dir, "PUT", cluster, w.take());
  if (!joined) return joined.error();
  for (const auto& text : joined->list("join/warnings").value_or(std::vector<std::string>{}))
    std::cerr << "Warning: " << text << "\n";
  std::cout << "This server is now the " << (with.is_witness ? "witness " : "member ")
            << token->server_name << ". Next: `muster status` shows the whole cluster.\n";
  return ok();
}

}  // namespace

status write_member_config(json_writer& w, const std::vector<std::string>& networks,
                           const std::vector<std::string>& pools) {
  const auto keys = http::parse_member_options(networks, pools);
  if (!keys) return keys.error();
  w.key("member_config").begin_array();
  for (const auto& one : *keys) {
    w.begin_object().field("entity", one.where == table::network ? "network" : "storage-pool");
    w.field("name", one.name).field("key", one.key).field("value", one.value).end_object();
  }
  w.end_array();
  return ok();
}

status join_with_keys(const std::string& data_dir, const std::string& token,
                      const std::string& address, const std::vector<std::string>& networks,
                      const std::vector<std::string>& pools) {
  return join({data_dir, {}, address, token, networks, pools});
}

void add_init(CLI::App& app, ended& how) {
  const auto with = std::make_shared<begin_options>();
  auto* to = app.add_subcommand("init",
                                "Create the first storage pool and, with --address, a new cluster");
  add_data_dir(to, with->data_dir);
  auto* address =
      to->add_option("--address", with->address,
                     "Start a cluster that listens at this HOST:PORT or INTERFACE:PORT");
  to->add_option("--name", with->name, "Name the first member. Default: the server's name")
      ->needs(address);
  to->callback([with, &how] { how = end_of(init(*with)); });
}

void add_join(CLI::App& app, ended& how) {
  const auto with = std::make_shared<begin_options>();
  auto* to = app.add_subcommand("join", "Join this server to a cluster");
  to->add_option("TOKEN", with->token,
                 "Join token from `muster token NAME` or `incus cluster add NAME`")
      ->required();
  add_data_dir(to, with->data_dir);
  to->add_option(
      "--address", with->address,
      "Listen at this HOST:PORT or INTERFACE:PORT. Default: the address that reaches the cluster");
  to->add_option("--network", with->networks,
                 "Set a member-specific key of a network, such as lan:parent=eth0")
      ->allow_extra_args(false);
  to->add_option("--pool", with->pools,
                 "Set a member-specific key of a storage pool, such as data:source=/dev/sdb")
      ->allow_extra_args(false);
  to->add_flag("--witness", with->is_witness,
               "Only vote: hold no instances, storage pools, networks or images")
      ->excludes("--network", "--pool");
  to->callback([with, &how] { how = end_of(join(*with)); });
}

}  // namespace muster::tools
