#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"
#include "tools/status/replicas.hpp"

#include <algorithm>
#include <iostream>

namespace muster::tools {

namespace {

struct undelete_options {
  std::string data_dir;
  std::string name;
  std::string project = "default";
  std::string type;
  bool as_json = false;
};

std::string span_of(std::int64_t seconds) {
  constexpr std::int64_t minute = 60;
  constexpr std::int64_t hour = 60 * minute;
  if (seconds >= 2 * hour) return std::to_string(seconds / hour) + " h";
  return seconds < minute ? std::to_string(seconds) + " s"
                          : std::to_string(seconds / minute) + " min";
}

void print_one(const json_object& one) {
  std::cout << one.text("type") << "  " << one.text("project") << "/" << one.text("name") << "  on "
            << one.text("member")
            << (one.flag("replica")       ? "  replica kept "
                : one.flag("left_behind") ? "  left behind "
                : one.flag("moved")       ? "  moved away "
                                          : "  deleted ")
            << span_of(one.number("seconds_ago")) << " ago, " << one.number("snapshots")
            << (one.number("snapshots") == 1 ? " snapshot\n" : " snapshots\n");
}

/// Returns whether another member has a later copy of the object. A move leaves the earlier copy in
/// the trash of its source, at times only after the object has been deleted.
bool is_superseded(const json_object& one, const std::vector<json_object>& all) {
  return !one.flag("left_behind") && std::ranges::any_of(all, [&](const json_object& other) {
    return other.text("identity") == one.text("identity") && !other.flag("left_behind") &&
           other.number("version") > one.number("version");
  });
}

/// Names the members whose trash is not listed. Returns an empty text if all have answered.
std::string coverage_note(const std::vector<std::string>& silent) {
  std::string names;
  for (const auto& name : silent) names += (names.empty() ? "" : ", ") + name;
  if (silent.empty()) return {};
  return silent.size() == 1 ? "The cluster member " + names +
                                  " is offline or does not answer, so its files are not listed. "
                                  "Try again when it is back"
                            : "The cluster members " + names +
                                  " are offline or do not answer, so their files are not listed. "
                                  "Try again when they are back";
}

failure not_in_trash(const undelete_options& with, const std::string& coverage) {
  const std::string suffix = "-before-failover";
  const auto object = "\"" + with.name + "\"";
  const auto in_project = " in the project \"" + with.project + "\"";
  auto text = coverage.empty() ? "no " + object + " was deleted" + in_project +
                                     " in the last hour. Run muster undelete for a list"
                               : object + in_project + " was not found. " + coverage;
  if (!with.name.ends_with(suffix) && !with.name.ends_with("-before-move"))
    text += ". Files kept after a failover are called " + with.name + suffix;
  return fail(errc::not_found, text);
}

/// Restores the most recently deleted instance or volume with the given name, on any member.
/// Without a name, lists the deleted objects.
status undelete(const undelete_options& with) {
  const auto json =
      ask_member(with.data_dir, "GET",
                 with.as_json ? "/internal/deleted" : "/internal/deleted?coverage=true", "");
  MUSTER_TRY(json);
  if (with.as_json) {
    std::cout << *json << "\n";
    return ok();
  }
  // A daemon of an earlier release answers with the bare list.
  const auto answer =
      json_object::parse(json->starts_with('[') ? "{\"all\":" + *json + "}" : *json);
  MUSTER_TRY(answer);
  const auto coverage =
      coverage_note(answer->list("silent_members").value_or(std::vector<std::string>{}));
  const auto all = answer->objects("all").value_or(std::vector<json_object>{});
  const json_object* newest = nullptr;
  const auto age_of = [](const json_object& one) {
    return std::pair(one.number("seconds_ago"), -one.number("version"));
  };
  for (const auto& one : all) {
    if (is_superseded(one, all)) continue;
    if (with.name.empty()) print_one(one);
    const bool fits = one.text("name") == with.name && one.text("project") == with.project &&
                      (with.type.empty() || with.type == one.text("type"));
    if (fits && (!newest || age_of(one) < age_of(*newest))) newest = &one;
  }
  if (with.name.empty()) {
    if (!coverage.empty()) std::cout << coverage << ".\n";
    if (all.empty() && coverage.empty()) std::cout << "nothing was deleted in the last hour\n";
    return ok();
  }
  if (!newest) return not_in_trash(with, coverage);
  if (newest->flag("replica"))
    return promote_replica({.data_dir = with.data_dir,
                            .name = with.name,
                            .project = with.project,
                            .stays_stopped = true});
  json_writer w;
  w.begin_object().field("name", with.name).field("project", with.project);
  w.field("type", newest->text("type")).field("member", newest->text("member")).end_object();
  const auto done = ask_member_text(with.data_dir, "POST", "/internal/deleted", w.take(),
                                    std::chrono::minutes(3));
  MUSTER_TRY(done);
  std::cout << newest->text("type") << " " << with.name << " was restored on "
            << newest->text("member")
            << (newest->text("type") == "instance" ? ", stopped\n" : "\n");
  const auto outcome = json_object::parse(json_at(*done, "metadata").value_or(""));
  if (outcome && outcome->flag("former_replica"))
    std::cout << "It was a replica of an application. It now has boot.autostart=false, so that it "
                 "does not start on the volumes of its successor\n";
  const auto released = outcome ? outcome->list("released_disks") : std::nullopt;
  for (const auto& disk : released.value_or(std::vector<std::string>{}))
    std::cerr << "Warning: the disk \"" << disk
              << "\" is attached without dependent=true, because its volume was not restored "
                 "together with the instance. Check the volume's data before you set the key "
                 "again. If the disk now has a different volume of the same name, rename that "
                 "volume and undelete the original within the hour\n";
  const auto silent = outcome ? outcome->list("silent_members") : std::nullopt;
  for (const auto& member : silent.value_or(std::vector<std::string>{}))
    std::cerr << "Warning: the cluster member " << member
              << " does not answer. Its trash may have later files of \"" << with.name
              << "\": check with muster undelete when the member is back\n";
  if (newest->flag("moved"))
    std::cerr << "Warning: these are the files from before the instance moved to another member, "
              << span_of(newest->number("seconds_ago")) << " ago. Later changes are missing\n";
  return ok();
}

}  // namespace

void add_undelete(CLI::App& app, ended& how) {
  const auto with = std::make_shared<undelete_options>();
  auto* to = app.add_subcommand("undelete",
                                "Restore an instance or volume that was deleted in the last hour");
  auto* name =
      to->add_option("NAME", with->name, "Name of the instance or volume. Without it, list all");
  for (auto* format : add_format(to, with->as_json)) format->excludes(name);
  to->add_option("--project", with->project, "Project of the instance or volume")
      ->capture_default_str();
  to->add_option("--type", with->type, "Choose the type, if an instance and a volume had that name")
      ->check(CLI::IsMember({"instance", "volume"}));
  add_data_dir(to, with->data_dir);
  to->callback([with, &how] { how = end_of(undelete(*with)); });
}

}  // namespace muster::tools
