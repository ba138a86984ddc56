#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/vault_plan.hpp"
#include "schemas/vault_secrets.hpp"
#include "storage/identity.hpp"
#include "tools/commands/commands.hpp"
#include "tools/commands/member_keys.hpp"
#include "tools/own_member.hpp"
#include "tools/service/own_address.hpp"
#include "tools/status/vault_screens.hpp"

#include <iostream>
#include <thread>
#include <unistd.h>
#include <utility>

/// `muster vault`: manages off-site backups.
namespace muster::tools {

namespace {

struct vault_options {
  std::string data_dir;
  std::string name;
  string_map config;        ///< the vault's keys; a key whose option was not given is empty
  string_map secret_files;  ///< the file to read each secret from, by the secret's name
  std::map<std::string, std::vector<std::string>> lists;
  std::vector<std::string> changes;  ///< the KEY=VALUE arguments of `muster vault set`
  string_map asked;                  ///< the string fields of a restore request
  std::string token;
  bool shows_key = false;
  bool as_json = false;
  bool everything = false;
  std::map<std::string, bool> flags;  ///< the boolean fields of the request
  bool is_confirmed = false;
  bool saves_records = false;
  std::vector<std::string> pools;  ///< the --pool options of a restore
  std::vector<std::string> networks;

  [[nodiscard]] std::string url(const char* below = "") const {
    return "/1.0/vaults/" + text_rules::percent_encode(name) + below;
  }
};

result<std::string> read_secret_file(const std::string& file) {
  const auto bytes = storage::read_file(file);
  MUSTER_TRY(bytes);
  auto text = decode_secret_file(*bytes);
  return text ? text : fail(errc::bad_request, "Cannot use " + file + ": " + text.error().detail);
}

/// Begins the JSON body of a request with the vault's secrets, configuration and flags. The caller
/// adds further fields, and closes the object.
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
  if (with.saves_records) config["records"] = "true";
  string_map secrets;
  for (const auto& [name, file] : with.secret_files) {
    if (file.empty()) continue;
    const auto text = read_secret_file(file);
    MUSTER_TRY(text);
    secrets[name] = *text;
  }
  for (const auto& [name, variable] :
       {std::pair{s3_id, "AWS_ACCESS_KEY_ID"}, {s3_secret, "AWS_SECRET_ACCESS_KEY"}})
    if (const char* value = std::getenv(variable);
        value && value_in(config, "to").starts_with("s3:"))
      secrets[name] = value;
  json_writer w;
  w.begin_object().field("secrets", secrets);
  if (!config.empty()) w.field("config", config);
  for (const auto& [field, is_set] : with.flags)
    if (is_set) w.field(field, true);
  return w;
}

/// Starts an operation, and prints its output until it ends. At a terminal, also prints its
/// progress.
status follow_operation(const vault_options& with, const char* method, const std::string& url,
                        const std::string& body, std::ostream& out = std::cout) {
  auto shown = ask_member(with.data_dir, method, url, body);
  MUSTER_TRY(shown);
  const auto id = json_at(*shown, "id").value_or("");
  std::int64_t printed = 0;
  std::string progress;
  for (int unanswered = 0; unanswered < 100;
       std::this_thread::sleep_for(std::chrono::milliseconds(100)),
           shown = ask_member(with.data_dir, "GET", "/1.0/operations/" + id, "")) {
    const auto operation = shown ? json_object::parse(*shown) : shown.error();
    unanswered = operation ? 0 : unanswered + 1;
    if (!operation) continue;
    auto number = operation->object("metadata").number("before");
    for (const auto& line :
         operation->object("metadata").list("told").value_or(std::vector<std::string>{}))
      if (number++ >= printed) out << line << '\n' << std::flush;
    printed = number;
    const auto step = operation->object("metadata").text("vault_progress");
    if (std::exchange(progress, step) != step && ::isatty(STDERR_FILENO) != 0)
      std::cerr << step << '\n';
    if (operation->text("status") == "Success") return ok();
    if (operation->text("status") != "Running" && operation->text("status") != "Cancelling")
      return fail(errc::refused, operation->text("err"));
  }
  return fail(errc::unknown_outcome,
              "The member that runs the operation no longer answers. Check the result with: muster "
              "vault show " +
                  with.name);
}

result<std::string> key_of_vault(const vault_options& with) {
  const auto shown = ask_member(with.data_dir, "GET", with.url("?key=1"), "");
  return shown ? result<std::string>(json_at(*shown, "key").value_or("")) : shown;
}

status print_key_of_vault(const vault_options& with) {
  const auto key = key_of_vault(with);
  MUSTER_TRY(key);
  std::cout << "The key of vault " << with.name << ":\n\n  " << *key
            << "\n\nStore this key outside the cluster. If the cluster is lost, nothing can be "
               "restored without it.\n";
  return ok();
}

/// Sends the request that creates a vault. The operation's output goes to standard error, because
/// scripts read the vault's key from standard output.
status request_vault(const vault_options& with, bool refuses_own_disk) {
  auto body = begin_vault_body(with);
  MUSTER_TRY(body);
  body->field("name", with.name).field("refuse_own_disk", refuses_own_disk);
  return follow_operation(with, "POST", "/1.0/vaults", body->end_object().take(), std::cerr);
}

status create_vault(const vault_options& with) {
  auto made = request_vault(
      with, !with.is_confirmed && ::isatty(STDIN_FILENO) != 0 && ::isatty(STDERR_FILENO) != 0);
  constexpr std::string_view own_disk = "No repository was created: ";
  if (!made && made.error().detail.starts_with(own_disk)) {
    std::cerr << made.error().detail.substr(own_disk.size())
              << ".\nCreate a new repository there? (yes/no) [default=no]: ";
    std::string answer;
    std::getline(std::cin, answer);
    if (answer != "yes" && answer != "y") return fail(errc::refused, "Nothing was changed");
    made = request_vault(with, false);
  }
  return made && with.secret_files.at(vault_key).empty() ? print_key_of_vault(with) : made;
}

status rotate_key(const vault_options& with) {
  const auto& file = with.secret_files.at(vault_key);
  const auto key = file.empty() ? result<std::string>(file) : read_secret_file(file);
  MUSTER_TRY(key);
  json_writer w;
  const auto done =
      follow_operation(with, "POST", with.url("/key"),
                       w.begin_object().field("key", *key).end_object().take(), std::cerr);
  return done && file.empty() ? print_key_of_vault(with) : done;
}

status cancel_vault(const vault_options& with) {
  auto body = begin_vault_body(with);
  return body ? follow_operation(with, "POST", with.url("/cancel"), body->end_object().take())
              : body.error();
}

status set_vault(const vault_options& with) {
  auto body = begin_vault_body(with);
  return body ? follow_operation(with, "PATCH", with.url(), body->end_object().take())
              : body.error();
}

status run_vault(const vault_options& with) {
  return follow_operation(with, "POST", with.url("/run"), "{}");
}
status check_vault(const vault_options& with) {
  return follow_operation(with, "POST", with.url("/check"), "{}");
}

status list_vaults(const vault_options& with) {
  const auto text = ask_member_text(
      with.data_dir, "GET", with.name.empty() ? "/1.0/vaults?recursion=1" : with.url("/backups"),
      "", std::chrono::minutes(15));
  const auto answer = text ? json_object::parse(*text, text->size()) : text.error();
  MUSTER_TRY(answer);
  const auto all = answer->objects("metadata").value_or(std::vector<json_object>{});
  if (with.as_json) {
    json_writer w;
    w.begin_array();
    for (const auto& one : backups_named(all, with.asked.at("name"))) w.raw(one.json());
    std::cout << w.end_array().take() << "\n";
    return ok();
  }
  std::cout << (with.name.empty() ? vaults_screen(all)
                                  : backups_screen(all, with.asked.at("name")));
  return ok();
}

status show_vault(const vault_options& with) {
  const auto text =
      with.shows_key ? key_of_vault(with) : ask_member(with.data_dir, "GET", with.url(), "");
  MUSTER_TRY(text);
  const auto one = json_object::parse(*text, text->size());
  std::cout << (with.shows_key || with.as_json || !one ? *text + "\n" : vault_screen(*one));
  return ok();
}

status delete_vault(const vault_options& with) {
  const auto key = key_of_vault(with);
  const auto done = key ? ask_member(with.data_dir, "DELETE", with.url(), "") : key;
  MUSTER_TRY(done);
  std::cout << "No more backups are made to vault " << with.name
            << ". Its repository is kept, and this key opens it:\n\n  " << *key << "\n";
  return ok();
}

status restore_from_vault(const vault_options& with) {
  auto asked = with.asked;
  const auto at = api_time_of(asked["at"]);
  MUSTER_TRY(at);
  asked["at"] = *at;
  if (!with.token.empty()) {
    const auto joined =
        join_with_keys(with.data_dir, with.token, asked["address"], with.networks, with.pools);
    if (!joined && joined.error().detail.find("already clustered") == std::string::npos)
      return joined;
  } else if (!asked["address"].empty()) {
    const auto own = own_address(asked["address"], [] { ::usleep(200'000); });
    MUSTER_TRY(own);
    asked["address"] = *own;
  }
  auto body = begin_vault_body(with);
  MUSTER_TRY(body);
  for (const auto& [field, value] : asked)
    if (!value.empty()) body->field(field, value);
  if (!with.everything)
    body->field("pools", with.pools).field("networks", with.networks);
  else
    MUSTER_TRY(write_member_config(*body, with.networks, with.pools));
  auto done = follow_operation(with, "POST", with.url(with.everything ? "/everything" : "/restore"),
                               body->end_object().take());
  if (!with.everything || with.config.at("to").empty() || with.flags.at("dry_run")) return done;
  const auto seen = ask_member(with.data_dir, "GET", "/internal/overview", "");
  const auto all = seen ? json_object::parse(*seen, seen->size()) : seen.error();
  for (const auto& m :
       (all ? all->objects("members") : std::nullopt).value_or(std::vector<json_object>{})) {
    if (m.flag("reachable")) continue;
    const auto token = join_token_for(with.data_dir, m.text("name"), true);
    MUSTER_TRY(token);
    std::cout << "\nOn the empty server that is to be " << m.text("name")
              << ":\n  muster vault restore " << with.name << " --everything"
              << (at->empty() ? "" : " --at " + *at) << " --token " << *token << "\n";
  }
  return done;
}

void add_location_options(CLI::App* to, vault_options& with) {
  to->add_option("--key-file", with.secret_files[vault_key],
                 "Read the repository's key from this file");
  to->add_option(
      "--ssh-key", with.secret_files[ssh_key],
      "Log in to SFTP with this private key, which has no passphrase. Default: root's key");
  to->add_option(
      "--known-hosts", with.secret_files[ssh_hosts],
      "Verify the SFTP server with this output of ssh-keyscan. Default: root's known hosts");
}

void add_create_options(CLI::App* to, vault_options& with) {
  to->add_option("INSTANCE", with.lists["instances"],
                 "Back up only these instances. Default: everything");
  to->add_option("--to", with.config["to"],
                 "Store the backups in /DIRECTORY, sftp://USER@HOST[:PORT]/DIRECTORY or "
                 "s3:https://HOST/BUCKET")
      ->required();
  to->add_option("--every", with.config["every"],
                 "Run at this interval: 6H, 1d or never. Default: 1d");
  to->add_option(
      "--keep", with.config["keep"],
      "Keep this many hourly, daily, weekly, monthly and yearly backups. Default: 7d,4w,12m");
  to->add_option("--check", with.config["check"], "Verify a backup at this interval. Default: 1w");
  to->add_option("--project", with.lists["projects"], "Back up only this project. May be repeated")
      ->allow_extra_args(false);
  to->add_option("--profile", with.lists["profiles"],
                 "Back up only instances with this profile. May be repeated")
      ->allow_extra_args(false);
  to->add_option("--at", with.config["at"], "Run at this time of day, HH:MM in UTC");
  to->add_option(
      "--expire", with.config["expire"],
      "Remove the backups of deleted instances and volumes after this time: 90d; default: never");
  to->add_option("--bandwidth", with.config["bandwidth"],
                 "Limit each member to this many bytes per second, such as 10MiB");
  to->add_option("--exclude", with.lists["exclude"],
                 "Exclude this path from container backups, such as /var/cache")
      ->allow_extra_args(false);
  to->add_flag(
      "--records", with.saves_records,
      "Also save the cluster's records and secrets in a vault that selects only some instances");
  to->add_flag("--existing", with.flags["existing"], "Fail instead of creating a new repository");
  to->add_flag("--yes", with.is_confirmed,
               "Do not ask about a directory on this server's own disk");
  add_location_options(to, with);
}

/// Adds the options that say how a backup is restored. Returns the options that cannot be combined
/// with --everything.
std::vector<CLI::Option*> add_destination_options(CLI::App* to, vault_options& with) {
  to->add_option("--pool", with.pools,
                 "Restore into the pool NEW, or replace one: OLD=NEW. With --everything, set a key "
                 "of this member: NAME:KEY=VALUE")
      ->allow_extra_args(false);
  to->add_option("--network", with.networks,
                 "Restore onto the network NEW, or replace one: OLD=NEW. With --everything, set a "
                 "key of this member: NAME:KEY=VALUE")
      ->allow_extra_args(false);
  to->add_flag("--ignore-space", with.flags["ignore_space"],
               "Try even if the plan finds too little space");
  return {
      to->add_option("--id", with.asked["id"],
                     "Restore the backup with this id from muster vault list"),
      to->add_option("--target-project", with.asked["target_project"], "Restore into this project"),
      to->add_flag("--copy-volumes", with.flags["copy_volumes"],
                   "Take volumes from the backup even if they still exist"),
      to->add_option("--as", with.asked["as"],
                     "Restore under this name. With --path, restore into this instance"),
      to->add_option("--path", with.asked["path"],
                     "Restore only this directory or file. Existing files are not replaced")};
}

void add_restore_options(CLI::App* to, vault_options& with) {
  auto* what =
      to->add_option("WHAT", with.asked["name"], "INSTANCE, POOL/VOLUME or the id of a backup");
  to->add_option("--project", with.asked["project"],
                 "Project of the backup. Without WHAT, restore all of it");
  to->add_option("--at", with.asked["at"],
                 "Use the last backup before this time: 2026-03-01, \"2026-03-01 14:30\", 3d, 6h");
  to->add_option("--target", with.asked["target"],
                 "Restore on this member. Default: the original member");
  auto* dry_run =
      to->add_flag("--dry-run", with.flags["dry_run"], "Show the plan, and change nothing");
  auto* all = to->add_flag("--everything", with.everything,
                           "Restore a lost cluster: make this empty server one of its members")
                  ->excludes(what)
                  ->excludes("--remote");
  for (auto* option : add_destination_options(to, with)) all->excludes(option);
  auto* place = to->add_option("--to", with.config["to"],
                               "On the first server: open the repository at this location")
                    ->needs(all);
  to->add_option("--name", with.asked["member"],
                 "On the first server: replace this member. Default: the server's name")
      ->needs(place);
  to->add_option("--cluster", with.asked["cluster"],
                 "Use the backups of the cluster with this uuid");
  to->add_option("--token", with.token,
                 "On the other servers: join with the token that the first server has printed")
      ->needs(all)
      ->excludes(place)
      ->excludes(dry_run);
  to->add_option("--address", with.asked["address"],
                 "Listen for other members at this HOST:PORT or INTERFACE:PORT")
      ->needs(all);
  add_location_options(to, with);
}

}  // namespace

void add_vault(CLI::App& app, ended& how) {
  const auto with = std::make_shared<vault_options>();
  auto* all = app.add_subcommand("vault", "Manage scheduled off-site backups");
  all->require_subcommand(1);
  const auto add = [&](const char* name, const char* text, status (*then)(const vault_options&)) {
    auto* to = all->add_subcommand(name, text);
    to->add_option("VAULT", with->name, "Name of the vault")->required(then != list_vaults);
    add_data_dir(to, with->data_dir);
    add_remote(to);
    to->callback([with, then, &how] { how = end_of(then(*with)); });
    return to;
  };
  auto* to = add("create", "Create a vault: a backup repository with a schedule", create_vault);
  add_create_options(to, *with);
  to = add("set",
           "Change keys: to, every, at, keep, expire, check, bandwidth, projects, profiles, "
           "instances, exclude, records",
           set_vault);
  to->add_option("SETTINGS", with->changes, "Keys to change. An empty value restores the default")
      ->type_name("KEY=VALUE");
  add_location_options(to, *with);
  add("run", "Back up now", run_vault);
  add("check", "Read and verify one backup now", check_vault);
  add("cancel", "Cancel the runs, checks and restores that are under way", cancel_vault)
      ->add_flag("--forget", with->flags["forget"], "Also discard the unfinished restores");
  add("rotate-key", "Replace the key that opens the repository", rotate_key)
      ->add_option("--key-file", with->secret_files[vault_key],
                   "Use this key instead of a new random one");
  to = add("list", "List all vaults, or the backups in one vault", list_vaults);
  to->add_option("WHAT", with->asked["name"], "List only the backups of this instance or volume");
  add_format(to, with->as_json);
  to =
      add("show", "Show the settings of a vault, and the last backup of each instance", show_vault);
  auto* key =
      to->add_flag("--key", with->shows_key, "Print only the key that opens the repository");
  for (auto* format : add_format(to, with->as_json)) format->excludes(key);
  add("delete", "Delete a vault. Its repository and backups are kept", delete_vault);
  add_restore_options(
      add("restore", "Restore an instance, a volume, a directory, a project or the whole cluster",
          restore_from_vault),
      *with);
}

}  // namespace muster::tools
