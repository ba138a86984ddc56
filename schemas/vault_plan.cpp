#include "schemas/vault_plan.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"
#include "schemas/shared_pools.hpp"

#include <algorithm>
#include <set>

namespace muster {

namespace {

constexpr std::uint64_t vault_hour_ms = 3'600'000;
constexpr std::uint64_t vault_day_ms = 24 * vault_hour_ms;
constexpr std::string_view volume_mark = "volume-";

failure invalid_location(std::string_view to) {
  return fail(errc::bad_request, in_quotes(std::string(to)) +
                                     " is not a valid vault location: use /DIRECTORY, "
                                     "sftp://USER@HOST[:PORT]/DIRECTORY or s3:https://HOST/BUCKET");
}

/// Returns whether `text` is a valid [USER@]HOST that ssh cannot mistake for an option.
bool is_login(std::string_view text) {
  constexpr std::string_view letters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@";
  return !text.empty() && text.find_first_not_of(letters) == std::string_view::npos &&
         !text.starts_with('-') && !text.starts_with('@') && !text.ends_with('@');
}

/// Parses sftp://LOGIN[:PORT]/DIRECTORY, or LOGIN:DIRECTORY as restic and scp write it.
result<vault_location> read_sftp(std::string_view to) {
  auto rest = to.substr(to.find(':') + 1);
  const bool is_url = rest.starts_with("//");
  if (is_url) rest.remove_prefix(2);
  const auto end = rest.find(is_url ? '/' : ':');
  if (end == std::string_view::npos || end + 1 == rest.size()) return invalid_location(to);
  const auto server = rest.substr(0, end);
  const auto colon = std::min(server.find(':'), server.size());
  vault_location at{vault_location::backend::sftp, std::string(server.substr(0, colon)),
                    std::string(server.substr(std::min(colon + 1, server.size()))),
                    std::string(rest.substr(is_url ? end : end + 1))};
  constexpr std::uint64_t port_max = 65'535;
  if (!is_login(at.login) || (!at.port.empty() && !units::number(at.port, port_max)))
    return invalid_location(to);
  return at;
}

/// Converts a retention policy to options of `restic forget`. "7d,4w,12m" keeps the last backup of
/// each of 7 days, 4 weeks and 12 months; "5" keeps the last five backups.
result<std::vector<std::string>> read_keep(const std::string& text) {
  constexpr std::pair<std::string_view, const char*> units_of_keep[]{
      {"", "last"},    {"h", "hourly"},  {"d", "daily"},
      {"w", "weekly"}, {"m", "monthly"}, {"y", "yearly"}};
  constexpr std::uint64_t kept_max = 100'000;
  std::vector<std::string> all;
  std::set<std::string> seen;
  for (const auto& word : units::words(text_rules::lower(text))) {
    const auto digits = std::min(word.find_first_not_of("0123456789"), word.size());
    const auto count = units::number(word.substr(0, digits), kept_max).value_or(0);
    const auto* const unit =
        std::find_if(std::begin(units_of_keep), std::end(units_of_keep),
                     [&](const auto& one) { return one.first == word.substr(digits); });
    if (count == 0 || unit == std::end(units_of_keep) || !seen.insert(unit->second).second)
      return fail(errc::bad_request,
                  "keep: " + in_quotes(word) +
                      " is not valid: give the number of hourly, daily, weekly, monthly and yearly "
                      "backups to keep, each at most once, as in 24h,7d,4w,12m,3y");
    all.push_back("--keep-" + std::string(unit->second) + "=" + std::to_string(count));
  }
  if (all.empty())
    return fail(errc::bad_request, "keep: specify which backups to keep, as in 7d,4w,12m");
  if (!seen.contains("last")) all.emplace_back("--keep-last=1");
  return all;
}

result<std::uint64_t> read_period(const string_map& config, const std::string& key,
                                  const char* otherwise) {
  auto text = config.contains(key) ? config.at(key) : otherwise;
  if (text_rules::lower(text) == "never") return std::uint64_t{0};
  if (text.find('m') != std::string::npos)
    return fail(errc::bad_request, key + ": m may be minutes or months: use 30M or 30d");
  std::replace(text.begin(), text.end(), 'h', 'H');
  std::replace(text.begin(), text.end(), 'D', 'd');
  if (const auto ms = units::span_ms(text); ms.value_or(0) != 0) return *ms;
  return fail(errc::bad_request,
              key + ": " + in_quotes(text) + " is not a duration: use 30M, 6H, 1d, 1w or never");
}

/// Parses the key `at`, and returns the first scheduled time after the vault's creation.
result<std::uint64_t> read_first_run(const vault& v, std::uint64_t every_ms) {
  if (!v.config.contains("at")) return std::uint64_t{0};
  const auto& text = v.config.at("at");
  const auto colon = std::min(text.find(':'), text.size());
  const auto hour = units::number(text.substr(0, colon), 23);
  const auto minute =
      text.size() == colon + 3 ? units::number(text.substr(colon + 1), 59) : std::nullopt;
  if (!hour || !minute)
    return fail(errc::bad_request,
                "at: " + in_quotes(text) + " is not a time of day: use HH:MM in UTC, as in 02:30");
  if (every_ms == 0 || (every_ms % vault_day_ms != 0 && vault_day_ms % every_ms != 0))
    return fail(errc::bad_request,
                "at: a time of day needs an interval of whole days, or one that divides a day: "
                "set every to 1d, 1w or 6H, or unset at");
  const auto created_ms = v.head.created_ms;
  const auto ms = created_ms - created_ms % vault_day_ms + (*hour * 60 + *minute) * 60'000;
  const auto step_ms = std::min(every_ms, vault_day_ms);
  return created_ms + (ms + vault_day_ms - created_ms - 1) % step_ms + 1;
}

result<std::vector<std::string>> read_exclusions(const std::string& text) {
  constexpr std::size_t patterns_max = 64;
  constexpr std::size_t pattern_bytes_max = 1024;
  auto patterns = units::words(text);
  if (patterns.size() > patterns_max)
    return fail(errc::bad_request, "exclude: at most 64 patterns are allowed");
  for (auto& pattern : patterns) {
    if (pattern.size() > 1 && pattern.ends_with('/')) pattern.pop_back();
    const auto has = [&](const char* part) {
      return (pattern + "/").find(part) != std::string::npos;
    };
    if (!pattern.starts_with('/') || pattern.size() > pattern_bytes_max ||
        !text_rules::is_line(pattern) || has("//") || has("/./") || has("/../") ||
        pattern.find_first_of("[]\\") != std::string::npos ||
        pattern.find_first_not_of("/*") == std::string::npos)
      return fail(errc::bad_request,
                  "exclude: each pattern must be an absolute path below / of at most 1024 bytes, "
                  "with only * and ? as wildcards, as in /var/cache,/home/*/.cache");
  }
  return patterns;
}

/// Parses the keys at, expire, exclude, bandwidth and records (`newer_vault_keys`) into `plan`.
status read_newer_keys(const vault& v, vault_plan& plan) {
  const auto first_run = read_first_run(v, plan.every_ms);
  MUSTER_TRY(first_run);
  plan.first_run_ms = *first_run;
  const auto expire = read_period(v.config, "expire", "never");
  MUSTER_TRY(expire);
  plan.expire_ms = *expire;
  auto excluded = read_exclusions(value_in(v.config, "exclude"));
  MUSTER_TRY(excluded);
  plan.excluded = *std::move(excluded);
  if (const auto text = value_in(v.config, "bandwidth"); !text.empty()) {
    plan.bytes_per_second = units::bytes(text).value_or(0);
    if (plan.bytes_per_second < (16U << 10) || plan.bytes_per_second > (1ULL << 40))
      return fail(errc::bad_request, "bandwidth: " + in_quotes(text) +
                                         " is not a rate: give bytes per second between 16KiB and "
                                         "1TiB, as in 10MiB");
  }
  const auto records = v.config.contains("records") ? units::flag(v.config.at("records")) : true;
  if (!records) return fail(errc::bad_request, "records: the value must be true or false");
  plan.saves_records = *records;
  return ok();
}

bool is_listed(const std::vector<std::string>& all, const std::string& name) {
  return std::find(all.begin(), all.end(), name) != all.end();
}

bool is_in_projects(const state_view& s, const vault_plan& plan, project_id in) {
  return plan.projects.empty() || is_listed(plan.projects, project_name(s, in));
}

bool is_chosen(const state_view& s, const vault_plan& plan, const instance& i) {
  const bool is_in_scope = is_in_projects(s, plan, i.head.project);
  if (plan.instances.empty() && plan.profiles.empty()) return is_in_scope;
  const auto is_selected = [&](const std::vector<std::string>& list, project_id home,
                               const std::string& name) {
    return (is_in_scope && is_listed(list, name)) ||
           (!list.empty() && is_listed(list, project_name(s, home) + "/" + name));
  };
  return is_selected(plan.instances, i.head.project, i.name) ||
         std::ranges::any_of(i.profiles, [&](const std::string& name) {
           return is_in_scope &&
                  is_selected(plan.profiles, home_of(s, i.head.project, "profiles"), name);
         });
}

/// Returns whether `span_ms` has passed since `since_ms`. Also returns true if `since_ms` is more
/// than an hour in the future, because the clock was wrong then.
bool has_passed(std::uint64_t since_ms, std::uint64_t span_ms, std::uint64_t now_ms) {
  return since_ms > now_ms + vault_hour_ms || since_ms + span_ms <= now_ms;
}

}  // namespace

result<vault_location> parse_vault_location(std::string_view to) {
  if (!text_rules::is_line(to)) return invalid_location("…");
  if (to.starts_with('/') && to.size() > 1) return vault_location{.path = std::string(to)};
  if (to.starts_with("sftp:")) return read_sftp(to);
  for (const std::string_view start : {"s3:https://", "s3:http://"})
    if (const auto bucket = to.find('/', start.size());
        to.starts_with(start) && bucket != std::string_view::npos && bucket + 1 < to.size())
      return vault_location{.by = vault_location::backend::s3, .path = std::string(to.substr(3))};
  return invalid_location(to);
}

result<vault_plan> plan_of(const vault& v) {
  std::vector<std::string> keys{"to",       "every",    "keep",     "check",
                                "projects", "profiles", "instances"};
  keys.insert(keys.end(), std::begin(newer_vault_keys), std::end(newer_vault_keys));
  for (const auto& [key, value] : v.config)
    if (!is_listed(keys, key))
      return fail(errc::bad_request, "a vault has no key " + in_quotes(key) +
                                         ": to, every, at, keep, expire, check, bandwidth, "
                                         "projects, profiles, instances, exclude, records");
  auto to = parse_vault_location(value_in(v.config, "to"));
  MUSTER_TRY(to);
  const auto every = read_period(v.config, "every", "1d");
  MUSTER_TRY(every);
  const auto check = read_period(v.config, "check", "1w");
  MUSTER_TRY(check);
  auto keep = read_keep(v.config.contains("keep") ? v.config.at("keep") : "7d,4w,12m");
  MUSTER_TRY(keep);
  if (to->by == vault_location::backend::s3 &&
      (value_in(v.secrets, s3_id).empty() || value_in(v.secrets, s3_secret).empty()))
    return fail(errc::bad_request,
                "S3 credentials are missing: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  const auto names = [&](const char* key) { return units::words(value_in(v.config, key)); };
  vault_plan plan{
      *std::move(to),    *every, *check, *std::move(keep), names("projects"), names("profiles"),
      names("instances")};
  MUSTER_TRY(read_newer_keys(v, plan));
  return plan;
}

bool is_scoped(const vault& v) {
  return v.config.contains("projects") || v.config.contains("profiles") ||
         v.config.contains("instances");
}

std::vector<vault_subject> subjects_of(const state_view& s, const vault_plan& plan) {
  std::vector<vault_subject> all;
  std::set<object_id> taken;
  std::set<std::tuple<project_id, std::string, std::string>> concurrent;  // saved by themselves
  for (const auto& i : s.all<instance>()) {
    if (!is_chosen(s, plan, i)) continue;
    all.push_back({key_of(i), i.uuid, project_name(s, i.head.project) + "/" + i.name, i.owner});
    for (const auto& v : volumes_of(s, i)) taken.insert(v.row.head.id);
    const auto devices = expand(s, i).devices;
    for (const auto& [name, device] : devices)
      if (const auto source = value_in(device, "source"), pool = value_in(device, "pool");
          !source.empty() && is_concurrent_pool(s, pool))
        concurrent.emplace(home_of(s, i.head.project, "storage.volumes"), pool, volume_in(source));
  }
  const bool has_all_volumes = plan.instances.empty() && plan.profiles.empty();
  for (const auto& v : s.all<volume>()) {
    const auto pool = s.row<storage_pool>({}, v.pool);
    if (taken.contains(v.head.id) || !pool) continue;
    if (!(has_all_volumes && is_in_projects(s, plan, v.head.project)) &&
        !concurrent.contains({v.head.project, pool->name, v.name}))
      continue;
    all.push_back({key_of(v), volume_origin(v),
                   project_name(s, v.head.project) + "/" + pool->name + "/" + v.name, v.owner});
  }
  return all;
}

std::vector<std::string> missing_names(const state_view& s, const vault_plan& plan) {
  std::set<std::string> there;
  std::set<project_id> profile_homes;
  for (const auto& p : s.all<project>()) {
    there.insert("project " + p.name);
    if (const project_id in{p.head.id.value}; is_in_projects(s, plan, in))
      profile_homes.insert(home_of(s, in, "profiles"));
  }
  for (const auto& p : s.all<profile>())
    if (profile_homes.contains(p.head.project))
      there.insert(
          {"profile " + p.name, "profile " + project_name(s, p.head.project) + "/" + p.name});
  for (const auto& i : s.all<instance>()) {
    there.insert("instance " + project_name(s, i.head.project) + "/" + i.name);
    if (is_in_projects(s, plan, i.head.project)) there.insert("instance " + i.name);
  }
  std::vector<std::string> all;
  for (const auto& [kind, names] : {std::pair{"project ", &plan.projects},
                                    {"profile ", &plan.profiles},
                                    {"instance ", &plan.instances}})
    for (const auto& name : *names)
      if (!there.contains(kind + name)) all.push_back(kind + name);
  return all;
}

bool is_of_volume(std::string_view note_name) { return note_name.starts_with(volume_mark); }

std::string volume_origin(const volume& v) {
  return std::string(volume_mark) + std::to_string(v.head.id.value) + "-" +
         std::to_string(v.head.created_ms);
}

bool is_restored_from(const volume& v, object_id original, const std::string& origin) {
  const auto recorded = value_in(v.config, restored_from_key);
  if (!origin.empty()) return recorded == origin;
  return recorded.starts_with(std::string(volume_mark) + std::to_string(original.value) + "-");
}

std::uint64_t creation_of_origin(std::string_view origin) {
  return is_of_volume(origin) ? units::number(origin.substr(origin.rfind('-') + 1)).value_or(0) : 0;
}

bool is_backup_note(const vault_note& n) {
  return n.name != run_note && !n.name.starts_with(restore_note_prefix) &&
         !n.name.starts_with(deleted_note_prefix);
}

vault_note note_in(const state_view& s, const vault& v, const std::string& name) {
  vault_note fresh;
  fresh.head.project = {v.head.id.value};
  fresh.name = name;
  return s.by_name<vault_note>(fresh.head.project, name).value_or(fresh);
}

bool is_paused(const state_view& s, const vault& v) {
  return s.only<cluster>().value_or(cluster{}).epoch_counter != v.epoch;
}

bool is_backup_due(const vault_plan& plan, std::uint64_t last_ms, std::uint64_t now_ms) {
  if (plan.first_run_ms == 0) return has_passed(last_ms, plan.every_ms, now_ms);
  if (now_ms < plan.first_run_ms) return false;
  const auto slot_ms = now_ms - (now_ms - plan.first_run_ms) % plan.every_ms;
  return last_ms < slot_ms || last_ms > now_ms + vault_hour_ms;
}

bool is_run_due(const vault_plan& plan, const vault_note& run, std::uint64_t now_ms) {
  if (plan.every_ms == 0) return false;
  return run.error.empty()
             ? is_backup_due(plan, run.saved_ms, now_ms)
             : has_passed(run.tried_ms, std::min(plan.every_ms, vault_hour_ms), now_ms);
}

bool is_check_due(const vault_plan& plan, const vault_note& run, std::uint64_t now_ms) {
  return plan.check_every_ms != 0 && run.tried_ms != 0 &&
         has_passed(run.restored_ms, plan.check_every_ms, now_ms) &&
         has_passed(run.checked_ms, std::min(plan.check_every_ms, 6 * vault_hour_ms), now_ms);
}

bool is_overdue(const vault& v, const vault_plan& plan, const vault_note& run,
                std::uint64_t now_ms) {
  const auto since_ms = std::max(run.saved_ms, v.head.created_ms);
  return plan.every_ms != 0 && since_ms + 2 * plan.every_ms + vault_hour_ms < now_ms;
}

}  // namespace muster
