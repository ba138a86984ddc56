#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/vault_plan.hpp"
#include "storage/identity.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"
#include "tools/service/own_address.hpp"
#include "tools/vault/vault_screens.hpp"

#include <filesystem>
#include <iostream>
#include <thread>
#include <unistd.h>

/// `muster vault`: backups that lie elsewhere.
namespace muster::tools {

namespace {

struct vault_options {
  std::string data_dir;
  std::string name;
  string_map config;        ///< what was not said is empty
  string_map secret_files;  ///< by the name of the secret
  std::map<std::string, std::vector<std::string>> lists;
  std::vector<std::string> changes;  ///< KEY=VALUE
  string_map asked;                  ///< fields of a restore
  std::string token;
  bool shows_key = false;
  bool everything = false;

  [[nodiscard]] std::string url(const char* below = "") const {
    return "/1.0/vaults/" + text_rules::percent_encode(name) + below;
  }
};

/// As an editor may have left it.
std::string without_edges(std::string text) {
  if (text.starts_with("\xEF\xBB\xBF")) text.erase(0, 3);
  text.erase(text.find_last_not_of(" \t\r\n") + 1);
  return text.erase(0, text.find_first_not_of(" \t\r\n"));
}

/// The object stays open.
result<json_writer> begin_vault_body(const vault_options& with) {
  string_map config;
  for (const auto& [key, value] : with.config)
    if (!value.empty()) config[key] = value;
  for (const auto& [key, names] : with.lists)
    for (const auto& name : names) config[key] += (config[key].empty() ? "" : ",") + name;
  for (const auto& change : with.changes) {
    const auto equals = change.find('=');
    if (equals == std::string::npos)
      return fail(errc::bad_request, "\"" + change + "\" is not KEY=VALUE");
    config[change.substr(0, equals)] = change.substr(equals + 1);
  }
  string_map secrets;
  for (const auto& [name, file] : with.secret_files) {
    if (file.empty()) continue;
    const auto text = storage::read_file(file);
    if (!text) return text.error();
    secrets[name] = without_edges(*text);
    if (secrets[name].empty()) return fail(errc::bad_request, file + " is empty");
  }
  for (const auto& [name, variable] :
       {std::pair{s3_id, "AWS_ACCESS_KEY_ID"}, {s3_secret, "AWS_SECRET_ACCESS_KEY"}})
    if (const char* value = std::getenv(variable);
        value && value_in(config, "to").starts_with("s3:"))
      secrets[name] = value;
  json_writer w;
  w.begin_object().field("secrets", secrets);
  if (!config.empty()) w.field("config", config);
  return w;
}

/// Prints what the operation tells, for as long as it runs.
status have_told(const vault_options& with, const char* method, const std::string& url,
                 const std::string& body) {
  auto shown = ask_member(with.data_dir, method, url, body);
  if (!shown) return shown.error();
  const auto id = json_at(*shown, "id").value_or("");
  std::int64_t printed = 0;
  for (int unanswered = 0; unanswered < 100;
       std::this_thread::sleep_for(std::chrono::milliseconds(100)),
           shown = ask_member(with.data_dir, "GET", "/1.0/operations/" + id, "")) {
    const auto operation = shown ? json_object::parse(*shown) : shown.error();
    unanswered = operation ? 0 : unanswered + 1;
    if (!operation) continue;
    auto number = operation->object("metadata").number("before");
    for (const auto& line :
         operation->object("metadata").list("told").value_or(std::vector<std::string>{}))
      if (number++ >= printed) std::cout << line << '\n' << std::flush;
    printed = number;
    if (operation->text("status") == "Success") return ok();
    if (operation->text("status") != "Running") return fail(errc::refused, operation->text("err"));
  }
  return fail(errc::unknown_outcome, "the member that does it answers no more; muster vault show " +
                                         with.name + " and incus list say how far it has come");
}

result<std::string> key_of_vault(const vault_options& with) {
  const auto shown = ask_member(with.data_dir, "GET", with.url("?key=1"), "");
  return shown ? result<std::string>(json_at(*shown, "key").value_or("")) : shown;
}

status create_vault(const vault_options& with) {
  auto body = begin_vault_body(with);
  if (!body) return body.error();
  const auto made =
      have_told(with, "POST", "/1.0/vaults", body->field("name", with.name).end_object().take());
  if (!made || !with.secret_files.at(vault_key).empty()) return made;
  const auto key = key_of_vault(with);
  if (!key) return key.error();
  std::cout << "The key of vault " << with.name << ":\n\n  " << *key
            << "\n\nKeep it away from this cluster: without it, nothing comes back once the "
               "cluster is lost.\n";
  return ok();
}

status set_vault(const vault_options& with) {
  auto body = begin_vault_body(with);
  return body ? have_told(with, "PATCH", with.url(), body->end_object().take()) : body.error();
}

status run_vault(const vault_options& with) {
  return have_told(with, "POST", with.url("/run"), "{}");
}
status check_vault(const vault_options& with) {
  return have_told(with, "POST", with.url("/check"), "{}");
}

status list_vaults(const vault_options& with) {
  const auto text = ask_member_text(
      with.data_dir, "GET", with.name.empty() ? "/1.0/vaults?recursion=1" : with.url("/backups"),
      "", std::chrono::minutes(15));
  const auto answer = text ? json_object::parse(*text, text->size()) : text.error();
  if (!answer) return answer.error();
  const auto all = answer->objects("metadata").value_or(std::vector<json_object>{});
  std::cout << (with.name.empty() ? vaults_screen(all)
                                  : backups_screen(all, with.asked.at("name")));
  return ok();
}

status show_vault(const vault_options& with) {
  const auto text =
      with.shows_key ? key_of_vault(with) : ask_member(with.data_dir, "GET", with.url(), "");
  if (!text) return text.error();
  const auto one = json_object::parse(*text, text->size());
  std::cout << (with.shows_key || !one ? *text + "\n" : vault_screen(*one));
  return ok();
}

status delete_vault(const vault_options& with) {
  const auto key = key_of_vault(with);
  const auto done = key ? ask_member(with.data_dir, "DELETE", with.url(), "") : key;
  if (!done) return done.error();
  std::cout << "Nothing goes to vault " << with.name
            << " any more. What lies there stays, and this key opens it:\n\n  " << *key << "\n";
  return ok();
}

status restore_of_vault(const vault_options& with) {
  auto asked = with.asked;
  const auto at = time_meant(asked["at"]);
  if (!at) return at.error();
  asked["at"] = *at;
  if (!with.token.empty()) {
    const auto joined = join_by_token(with.data_dir, with.token, asked["address"]);
    if (!joined && joined.error().detail.find("already clustered") == std::string::npos)
      return joined;
  } else if (!asked["address"].empty()) {
    const auto own = own_address(asked["address"], [] { ::usleep(200'000); });
    if (!own) return own.error();
    asked["address"] = *own;
  }
  auto body = begin_vault_body(with);
  if (!body) return body.error();
  for (const auto& [field, value] : asked)
    if (!value.empty()) body->field(field, value);
  auto done = have_told(with, "POST", with.url(with.everything ? "/everything" : "/restore"),
                        body->end_object().take());
  if (!with.everything || with.config.at("to").empty()) return done;
  const auto seen = ask_member(with.data_dir, "GET", "/internal/overview", "");
  const auto all = seen ? json_object::parse(*seen, seen->size()) : seen.error();
  for (const auto& m :
       (all ? all->objects("members") : std::nullopt).value_or(std::vector<json_object>{})) {
    if (m.flag("reachable")) continue;
    const auto token = join_token_for(with.data_dir, m.text("name"), true);
    if (!token) return token.error();
    std::cout << "\nOn the empty server that is to be " << m.text("name")
              << ":\n  muster vault restore " << with.name << " --everything"
              << (at->empty() ? "" : " --at " + *at) << " --token " << *token << "\n";
  }
  return done;
}

void add_place_options(CLI::App* to, vault_options& with) {
  to->add_option("--key-file", with.secret_files[vault_key],
                 "what opens it; else a new key is made and printed");
  to->add_option("--ssh-key", with.secret_files[ssh_key],
                 "for sftp: a private key without a passphrase; else root's");
  to->add_option("--known-hosts", with.secret_files[ssh_hosts],
                 "for sftp: a file as ssh-keyscan writes it; else root's");
}

void add_restore_options(CLI::App* to, vault_options& with) {
  auto* what =
      to->add_option("WHAT", with.asked["name"], "INSTANCE or POOL/VOLUME; none: all of --project");
  to->add_option("--project", with.asked["project"]);
  to->add_option("--at", with.asked["at"],
                 "the last backup by then: 2026-03-01, \"2026-03-01 14:30\", 3d");
  to->add_option("--as", with.asked["as"], "under this name; with --path: into this instance")
      ->needs(what);
  to->add_option("--path", with.asked["path"],
                 "only this folder or file, beside what the instance has there")
      ->needs(what);
  to->add_option("--target", with.asked["target"], "on this member; else where it was");
  auto* all = to->add_flag("--everything", with.everything,
                           "the cluster is lost: this empty server takes a member's place")
                  ->excludes(what);
  auto* place = to->add_option("--to", with.config["to"], "on the first server: where the vault is")
                    ->needs(all);
  to->add_option("--name", with.asked["member"], "there: which member it is; else as it is called")
      ->needs(place);
  to->add_option("--cluster", with.asked["cluster"],
                 "there: which cluster, if the vault has several")
      ->needs(place);
  to->add_option("--token", with.token, "on the others: what the first one has printed")
      ->needs(all)
      ->excludes(place);
  to->add_option("--address", with.asked["address"],
                 "HOST:PORT or INTERFACE:PORT where the others find it")
      ->needs(all);
  add_place_options(to, with);
}

}  // namespace

void add_vault(CLI::App& app, ended& how) {
  const auto with = std::make_shared<vault_options>();
  auto* all = app.add_subcommand("vault", "backups that lie elsewhere, and come back");
  all->require_subcommand(1);
  const auto add = [&](const char* name, const char* text, status (*then)(const vault_options&)) {
    auto* to = all->add_subcommand(name, text);
    to->add_option("VAULT", with->name)->required(then != list_vaults);
    add_data_dir(to, with->data_dir);
    to->callback([with, then, &how] { how = end_of(then(*with)); });
    return to;
  };
  auto* to =
      add("create", "a place, and what goes there when; without names, everything", create_vault);
  to->add_option("INSTANCE", with->lists["instances"]);
  to->add_option("--to", with->config["to"],
                 "/FOLDER, sftp://USER@HOST[:PORT]/FOLDER or s3:https://HOST/BUCKET")
      ->required();
  to->add_option("--every", with->config["every"], "6H, 1d, never; default: 1d");
  to->add_option("--keep", with->config["keep"],
                 "the last of so many hours, days, weeks, months, years; default: 7d,4w,12m");
  to->add_option("--check", with->config["check"],
                 "how often one is restored and compared; default: 1w");
  to->add_option("--project", with->lists["projects"], "only of these")->allow_extra_args(false);
  to->add_option("--profile", with->lists["profiles"], "instances that have one of these")
      ->allow_extra_args(false);
  add_place_options(to, *with);
  to = add("set", "change to, every, keep, check, projects, profiles or instances", set_vault);
  to->add_option("SETTINGS", with->changes)->type_name("KEY=VALUE");
  add_place_options(to, *with);
  add("run", "save now", run_vault);
  add("check", "restore one backup, compare and delete it, now", check_vault);
  add("list", "all vaults, or the backups in one", list_vaults)
      ->add_option("WHAT", with->asked["name"], "only of this instance");
  add("show", "what goes there, and how that stands", show_vault)
      ->add_flag("--key", with->shows_key, "only its key");
  add("delete", "nothing more goes there; what lies there stays", delete_vault);
  add_restore_options(
      add("restore", "an instance, a volume, a folder, a project, or everything", restore_of_vault),
      *with);
}

}  // namespace muster::tools
