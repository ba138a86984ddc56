#include "actors/vaults/restic.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/host/process/process.hpp"
#include "actors/node/join_token.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/vm_files.hpp"

#include <algorithm>
#include <filesystem>
#include <sstream>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::workflows {

namespace {

using restic_arguments = std::vector<std::string>;
constexpr std::string_view no_repository = "Is there a repository at the following location?";

std::chrono::seconds restic_idle_timeout() {
  constexpr std::uint64_t usual_s = 600;
  const char* const shorter = test_wish("MUSTER_TEST_VAULT_SILENCE_S");
  return std::chrono::seconds(shorter ? units::number(shorter).value_or(usual_s) : usual_s);
}

/// Returns the ssh command with which restic reaches an SFTP vault. If the vault has no SSH key or
/// known hosts, ssh uses those of root.
std::string ssh_command(const vault& v, const vault_location& at, box::restic& w) {
  std::string line = "ssh -o BatchMode=yes -o ConnectTimeout=20 -o ServerAliveInterval=20";
  for (const auto& [secret, option] :
       {std::pair{ssh_key, " -o IdentitiesOnly=yes -i "}, {ssh_hosts, " -o UserKnownHostsFile="}}) {
    auto text = value_in(v.secrets, secret);
    if (text.empty()) continue;
    std::erase(text, '\r');
    w.secrets[secret] = text + "\n";
    line += std::string(option) + box::restic_secrets + "/" + secret;
  }
  return line + (at.port.empty() ? "" : " -p " + at.port) + " " + at.login + " -s sftp";
}

/// Returns the text of an error that newer versions of restic print as JSON.
std::string message_in(const std::string& line) {
  const auto parsed = json_object::parse(line);
  if (!parsed) return line;
  const auto text = parsed->text("message", parsed->object("error").text("message"));
  return text.empty() ? line : text;
}

/// Converts restic's error output to a message for the user. Keeps the first and the last line,
/// which are the most informative.
failure error_message_of(const vault& v, failure why) {
  constexpr std::size_t line_max = 300;
  const auto to = value_in(v.config, "to");
  const auto says = [&](std::string_view part) {
    return why.detail.find(part) != std::string::npos;
  };
  if (says("wrong password"))
    return fail(errc::forbidden,
                "the key does not open the repository in " + to +
                    ": pass the key that the repository was created with, using --key-file");
  if (says("no space left on device"))
    return fail(errc::unavailable,
                "no space is left in " + to + ", or on this server: free some disk space");
  const bool is_missing = says(no_repository);
  auto text = why.detail.substr(0, why.detail.find(no_repository));
  text = text.substr(0, text.find("\ngithub.com/restic"));  // drops the stack trace
  text.erase(text.find_last_not_of("\r\n ") + 1);
  const auto first_end = text.find('\n');
  if (first_end != std::string::npos)
    text = message_in(text.substr(0, first_end)).substr(0, line_max) + " ... " +
           message_in(text.substr(text.rfind('\n') + 1)).substr(0, line_max);
  else
    text = message_in(text);
  std::replace_if(text.begin(), text.end(), [](char c) { return c < ' ' || c > '~'; }, ' ');
  if (says("unable to create lock")) why.code = errc::busy;
  if (!is_missing) return fail(why.code, to + ": " + text);
  return fail(errc::not_found, "this member cannot find the vault's repository in " + to +
                                   ": check that it is mounted or reachable. " + text);
}

/// Returns a restic tag. The value is percent-encoded, because a comma would end the tag.
std::string tag_of(const std::string& name, std::string value) {
  value = text_rules::percent_encode(value);
  for (std::size_t at = 0; (at = value.find("%2F", at)) != std::string::npos;)
    value.replace(at, 3, "/");
  return "--tag=" + name + "=" + value;
}

/// Returns whether restic has the option --sparse, which came with version 0.15.
bool supports_sparse() {
  const auto help = host::run_program({"restic", "restore", "--help"}, std::chrono::seconds(30));
  return help && help->find("--sparse") != std::string::npos;
}

}  // namespace

std::string as_pattern(const std::string& path) {
  std::string pattern;
  for (const char c : path)
    pattern += std::string_view("*?[]\\").find(c) == std::string_view::npos ? std::string{c}
                                                                            : std::string{'\\', c};
  return pattern;
}

result<std::string> repository::run(restic_arguments words, box::restic w,
                                    std::string* said) const {
  const auto at = parse_vault_location(value_in(of_.config, "to"));
  MUSTER_TRY(at);
  const auto cache = data_dir_ + paths::vault_cache;
  ::mkdir(cache.c_str(), 0700);
  w.environment = {{"RESTIC_PASSWORD", value_in(of_.secrets, vault_key)},
                   {"RESTIC_REPOSITORY", "local:" + at->path},
                   {"RESTIC_CACHE_DIR", cache},
                   {"TMPDIR", cache},
                   {"TZ", "UTC"}};
  if (at->by == vault_location::backend::sftp) {
    w.environment["RESTIC_REPOSITORY"] = "sftp:" + at->login + ":" + at->path;
    words.push_back("--option=sftp.command=" + ssh_command(of_, *at, w));
  } else if (at->by == vault_location::backend::s3) {
    w.environment["RESTIC_REPOSITORY"] = "s3:" + at->path;
    w.environment["AWS_ACCESS_KEY_ID"] = value_in(of_.secrets, s3_id);
    w.environment["AWS_SECRET_ACCESS_KEY"] = value_in(of_.secrets, s3_secret);
  }
  // Apply the vault's bandwidth limit, except to a restore, which is urgent.
  if (const auto plan = plan_of(of_); plan && plan->bytes_per_second != 0 && words[0] != "restore")
    for (const char* option : {"--limit-upload=", "--limit-download="})
      words.push_back(option + std::to_string(plan->bytes_per_second >> 10));
  if (words[0] != "diff") words.emplace_back("--quiet");  // it would hide the differences
  words.emplace_back("--cleanup-cache");
  w.arguments = std::move(words);
  auto output = box::external_output(w, restic_idle_timeout(), keep_going_, said);
  if (const auto wanted = !output && keep_going_ ? keep_going_() : ok(); !wanted) {
    // Remove the repository lock of the cancelled restic process. Only on this server can restic
    // tell at once that the lock is stale.
    w.arguments[0] = "unlock";
    std::erase_if(w.arguments, [](const std::string& word) {
      return word != "unlock" && !word.starts_with("--option=");
    });
    w = {.arguments = w.arguments, .environment = w.environment, .secrets = w.secrets};
    ignore_error(box::external_output(w, std::chrono::seconds(10), {}),
                 "the repository's lock expires by itself");
    return wanted.error();
  }
  return output ? std::move(output) : error_message_of(of_, output.error());
}

std::string attempt_name(const std::string& job, member_id by) {
  return "attempt-" + job + "-" + std::to_string(by.value);
}

bool is_attempt_name(std::string_view flawed) { return flawed.starts_with("attempt-"); }

result<bool> repository::exists() const {
  const auto done = run({"cat", "config", "--no-lock"});
  if (!done && done.error().code != errc::not_found) return done.error();
  return done.ok();
}

status repository::create() const {
  const auto done = run({"init"});
  return done ? ok() : status(done.error());
}

status repository::open() const {
  const auto done = run({"unlock"});
  return done ? ok() : status(done.error());
}

saving_outcome repository::save(const box::restic& shown, const saved_backup& what,
                                const restic_arguments& excluded,
                                const std::optional<std::string>& parent) const {
  restic_arguments words{"backup",
                         ".",
                         "--json",
                         "--host=" + what.of,
                         tag_of("name", what.shown),
                         tag_of("member", what.owner),
                         tag_of("cluster", what.cluster),
                         tag_of("vault", of_.name),
                         tag_of("of", of_.uuid),
                         tag_of("volumes", std::to_string(what.volumes.size()))};
  if (!what.attempt.empty()) words.push_back(tag_of("attempt", what.attempt));
  if (!what.boot.empty()) words.push_back(tag_of("boot", what.boot));
  for (const auto& v : what.volumes) words.push_back(tag_of("volume", v.origin + "/" + v.shown));
  for (const auto& pattern : excluded)
    words.push_back(std::string("--exclude=") + box::restic_files + pattern);
  if (parent)
    words.insert(words.end(), {parent->empty() ? "--force" : "--parent=" + *parent,
                               "--ignore-inode", "--ignore-ctime"});
  saving_outcome out{.time_ms = what.time_ms != 0 ? what.time_ms : wall_ms()};
  if (what.time_ms != 0)
    words.push_back("--time=" + node::rfc3339(what.time_ms).substr(0, 19).replace(10, 1, " "));
  std::string said;
  auto done = run(words, shown, &said);
  // Retry after a lock error: members save concurrently, and restic fails if a lock that it has
  // listed is gone when it reads the lock.
  for (int retries = 2; retries > 0 && !done && done.error().code == errc::busy &&
                        done.error().detail.find("already locked") == std::string::npos;
       --retries)
    done = run(words, shown, &said);
  const auto summary =
      said.substr(std::min(said.rfind("{\"message_type\":\"summary\""), said.size()));
  if (const auto reported = json_object::parse(summary)) {
    out.id = reported->text("snapshot_id");
    out.bytes = static_cast<std::uint64_t>(reported->number("data_added"));
  }
  if (!done) out.error = done.error().detail;
  if (!done && !out.id.empty() && parent && !parent->empty())
    out.error =
        "the previous backup, on which this backup builds, may be damaged: run the backup again to "
        "read everything. " +
        out.error;
  if (done && out.id.empty()) out.error = "restic did not report the id of the new backup";
  if (out.error.empty() && parent && !parent->empty())
    if (const auto same = check_parts_unchanged(*parent, out.id); !same)
      out.error = same.error().detail;
  return out;
}

/// A part's name includes its digest, so a part whose content has changed is a placeholder that
/// restic has read.
status repository::check_parts_unchanged(const std::string& parent, const std::string& id) const {
  const auto text = run({"diff", "--json", parent, id});
  MUSTER_TRY(text);
  std::istringstream lines(*text);
  bool is_complete = false;
  for (std::string line; std::getline(lines, line);) {
    const auto change = json_object::parse(line);
    if (!change) continue;
    is_complete = change->text("message_type") == "statistics";
    const std::filesystem::path path = change->text("path");
    if (change->text("modifier").find('M') != line.npos &&
        path.parent_path().extension() == instances::vms::parts_suffix &&
        path.filename().string().find('-') != line.npos)
      return fail(errc::corrupt, "restic did not take " + path.string() +
                                     " from the previous backup: run the backup again");
  }
  return is_complete ? ok()
                     : fail(errc::unavailable,
                            "restic did not compare the backup with the previous backup");
}

result<std::vector<saved_backup>> repository::list() const {
  const auto text = run({"snapshots", "--json", "--no-lock"});
  MUSTER_TRY(text);
  const auto reported = json_object::parse("{\"all\":" + *text + "}", text->size() + 16);
  if (!reported)
    return fail(errc::unavailable,
                "restic's list of snapshots cannot be read: " + reported.error().detail);
  std::vector<saved_backup> all;
  for (const auto& one : reported->objects("all").value_or(std::vector<json_object>{})) {
    string_map tags;
    std::vector<contained_volume> volumes;
    for (const auto& tag : one.list("tags").value_or(restic_arguments{})) {
      const auto equals = tag.find('=');
      if (equals == std::string::npos) continue;
      const auto value = text_rules::percent_decode(tag.substr(equals + 1), false).value_or("");
      tags[tag.substr(0, equals)] = value;
      if (const auto slash = value.find('/');
          tag.starts_with("volume=") && slash != std::string::npos)
        volumes.push_back({value.substr(0, slash), value.substr(slash + 1)});
    }
    if (!tags.contains("of")) continue;  // skip backups that muster did not make
    all.push_back({one.text("id"), node::ms_of_rfc3339(one.text("time")).value_or(0),
                   one.text("hostname"), tags["name"], tags["member"], tags["cluster"],
                   tags["vault"], std::move(volumes), tags.contains("volumes"), tags["of"],
                   tags["attempt"], tags["boot"]});
  }
  std::stable_sort(all.begin(), all.end(),
                   [](const auto& a, const auto& b) { return a.time_ms > b.time_ms; });
  return all;
}

result<std::string> repository::read(const std::string& id, const std::string& file) const {
  return run({"dump", id, "/" + file, "--no-lock"});
}

status repository::restore(const std::string& id, box::restic into,
                           const restic_arguments& only) const {
  restic_arguments words{"restore", id, "--target=" + (into.written.empty() ? "." : into.written)};
  if (supports_sparse()) words.emplace_back("--sparse");
  into.is_sparse = true;
  for (const auto& path : only) words.push_back("--include=" + as_pattern(path));
  // Try to lock the repository, which keeps the data from being pruned during the restore. Fall
  // back to no lock, because the vault may be read-only or full, or hold the lock of a lost server.
  // Check for write access first: restic would retry an unwritable directory for a minute.
  const auto to = value_in(of_.config, "to");
  const bool may_lock = !to.starts_with('/') || ::access(to.c_str(), W_OK) == 0;
  auto done = may_lock ? run(words, into) : fail(errc::busy, "");
  if (!done &&
      (done.error().code == errc::busy || done.error().detail.starts_with("no space is left"))) {
    words.emplace_back("--no-lock");
    done = run(std::move(words), std::move(into));
  }
  return done ? ok() : status(done.error());
}

status repository::check(const std::string& id) const {
  // Dumping the backup verifies it, because restic checks the digest of all data that it reads.
  MUSTER_TRY(run({"dump", id, "/", "--archive=tar", "--no-lock", "--no-cache"},
                 {.discards_output = true}));
  MUSTER_TRY(run({"check", "--no-lock"}));
  return ok();
}

result<std::string> repository::add_key(const std::string& key) const {
  const auto text = run({"key", "list", "--json"});
  const auto keys = text ? json_object::parse("{\"all\":" + *text + "}") : text.error();
  MUSTER_TRY(keys);
  std::string current;
  for (const auto& one : keys->objects("all").value_or(std::vector<json_object>{}))
    if (one.flag("current")) current = one.text("id");
  if (current.empty())
    return fail(errc::unavailable, "restic does not list the key that is in use");
  const auto added =
      run({"key", "add", std::string("--new-password-file=") + box::restic_secrets + "/new"},
          {.secrets = {{"new", key}}});
  return added ? result<std::string>(current) : added;
}

status repository::remove_key(const std::string& id) const {
  const auto done = run({"key", "remove", id});
  return done ? ok() : status(done.error());
}

status repository::prune(const restic_arguments& flawed,
                         const std::optional<std::set<std::string>>& only) const {
  const auto plan = plan_of(of_);
  MUSTER_TRY(plan);
  restic_arguments words{"forget"};
  words.insert(words.end(), flawed.begin(), flawed.end());
  MUSTER_TRY(flawed.empty() ? std::string{} : run(words));
  if (only && only->empty()) return ok();
  words = {"forget", "--prune", "--group-by=host", tag_of("of", of_.uuid)};
  for (const auto& host : only.value_or(std::set<std::string>{})) words.push_back("--host=" + host);
  words.insert(words.end(), plan->keep.begin(), plan->keep.end());
  const auto done = run(std::move(words));
  return done ? ok() : status(done.error());
}

}  // namespace muster::workflows
