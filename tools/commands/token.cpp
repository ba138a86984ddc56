#include "actors/node/join_token.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/only_copies.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"

#include <iostream>

namespace muster::tools {

namespace {

struct token_options {
  std::string data_dir;
  std::string name;
  bool replace = false;
};

status token(const token_options& with) {
  const auto made = join_token_for(with.data_dir, with.name, with.replace);
  if (made) std::cout << *made << "\n";
  return made ? ok() : status(made.error());
}

}  // namespace

result<std::string> join_token_for(const std::string& data_dir, const std::string& name,
                                   bool replaces) {
  json_writer w;
  w.begin_object().field("server_name", name).field("cluster_token", "");
  if (replaces) w.field("replace", true);
  w.end_object();
  auto operation = ask_member(data_dir, "POST", "/1.0/cluster/members", w.take());
  if (!operation) return operation.error();
  auto made = json_object::parse(json_at(*operation, "metadata").value_or("{}"));
  if (!made) return made.error();
  if (const auto names = made->list("onlyCopies"); names && !names->empty())
    std::cerr << "Warning: " << name << " has the only copy of: " << listed_names(*names)
              << ".\nIf the server joins with its disks, \"incus admin recover\" on it offers the "
                 "instances, volumes and replicas. With an empty disk, they are lost.\n";
  node::join_token t;
  t.server_name = made->text("serverName");
  t.fingerprint = made->text("fingerprint");
  t.addresses = made->list("addresses").value_or(std::vector<std::string>{});
  t.secret = made->text("secret");
  t.expires_at = made->text("expiresAt");
  return node::encode(t);
}

void add_token(CLI::App& app, ended& how) {
  const auto with = std::make_shared<token_options>();
  auto* to = app.add_subcommand("token", "Print a join token for a new member");
  to->add_option("NAME", with->name, "Name of the new member")->required();
  to->add_flag("--replace", with->replace,
               "Replace the existing member of that name, with or without its disks");
  add_data_dir(to, with->data_dir);
  add_remote(to);
  to->callback([with, &how] { how = end_of(token(*with)); });
}

}  // namespace muster::tools
