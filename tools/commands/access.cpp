#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"
#include "tools/status/screen.hpp"

#include <iostream>

namespace muster::tools {

namespace {

constexpr const char* grants_path = "/1.0/access/grants";
constexpr const char* subject_help =
    "user:NAME, group:NAME, or certificate:NAME with a name or fingerprint";

struct access_options {
  std::string data_dir;
  std::string role = "none";
  std::string subject;
  std::vector<std::string> subjects;
  std::string project;
  bool is_for_cluster = false;
  bool as_json = false;
};

std::string scope_text(const std::string& project) {
  return project.empty() ? "the whole cluster" : "project " + project;
}

void print_grants(const json_object& answer) {
  constexpr auto shown_bytes = std::string_view("certificate:0123456789ab").size();
  std::vector<std::vector<std::string>> rows{{"SUBJECT", "ROLE", "SCOPE", "SOURCE"}};
  for (const auto& one : answer.objects("grants").value_or(std::vector<json_object>{})) {
    const auto subject = one.text("subject");
    rows.push_back({one.text("name").empty()
                        ? subject
                        : subject.substr(0, shown_bytes) + " (" + one.text("name") + ")",
                    one.text("role"), scope_text(one.text("project")), one.text("source")});
  }
  std::cout << (rows.size() == 1 ? "There are no grants.\n" : table_of(rows));
}

void print_role(const std::string& role, const std::string& project) {
  std::cout << "Role " << role << " in " << scope_text(project) << ":\n";
  const std::pair<std::string_view, const char*> rights[]{
      {"viewer", "view objects, their state, metrics and lifecycle events"},
      {"user", "use the commands, consoles, files and logs of instances"},
      {"operator",
       "create, change, start, stop and delete the objects in projects, and read their secrets"},
      {"admin",
       project.empty()
           ? "manage members, pools, projects, vaults, grants and the server's configuration"
           : "grant roles in this project to users and groups"}};
  bool is_allowed = true;
  for (const auto& [needed, text] : rights) {
    std::cout << (is_allowed ? "  may " : "  may not ") << text << "\n";
    is_allowed = is_allowed && needed != role;
  }
}

void print_rights(const json_object& answer) {
  auto roles = answer.map("projects").value_or(string_map{});
  if (answer.text("cluster") != "none") roles[""] = answer.text("cluster");
  if (roles.empty()) std::cout << "This identity has no rights.\n";
  for (const auto& [project, role] : roles) print_role(role, project);
  std::cout << "\n";
  print_grants(answer);
}

status print_access(const access_options& with, const result<std::string>& json,
                    void (*print)(const json_object&)) {
  const auto answer = json ? json_object::parse(*json, json->size()) : json.error();
  MUSTER_TRY(answer);
  if (with.as_json)
    std::cout << *json << "\n";
  else
    print(*answer);
  return ok();
}

status list_access(const access_options& with) {
  return print_access(with, ask_member(with.data_dir, "GET", grants_path, ""), print_grants);
}

status explain_access(const access_options& with) {
  if (with.subjects.empty())
    return print_access(with, ask_member(with.data_dir, "GET", "/1.0/access", ""), print_rights);
  return print_access(
      with,
      ask_member(with.data_dir, "POST", "/1.0/access/explain",
                 json_writer().begin_object().field("subjects", with.subjects).end_object().take()),
      print_rights);
}

status change_access(const access_options& with) {
  const auto done =
      ask_member(with.data_dir, "POST", grants_path,
                 json_writer()
                     .value(string_map{
                         {"subject", with.subject}, {"role", with.role}, {"project", with.project}})
                     .take());
  MUSTER_TRY(done);
  std::cout << with.subject
            << (with.role == "none" ? " no longer has a grant" : " now has the role " + with.role)
            << " for " << scope_text(with.project) << "\n";
  if (with.subject.starts_with("certificate:"))
    std::cout << "The certificate has only its granted roles, until you run muster access reset\n";
  return ok();
}

status reset_access(const access_options& with) {
  const auto done = ask_member(
      with.data_dir, "DELETE",
      std::string(grants_path) + "?subject=" + text_rules::percent_encode(with.subject), "");
  MUSTER_TRY(done);
  std::cout << with.subject << " no longer has any grant\n";
  if (with.subject.starts_with("certificate:"))
    std::cout << "The certificate has the rights of its entry in the trust store again: all "
                 "rights, unless the entry is restricted\n";
  return ok();
}

}  // namespace

void add_access(CLI::App& app, ended& how) {
  const auto with = std::make_shared<access_options>();
  auto* parent = app.add_subcommand("access", "Manage the roles of users, groups and certificates")
                     ->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, status (*run)(const access_options&)) {
    auto* command = parent->add_subcommand(name, help);
    add_data_dir(command, with->data_dir);
    add_remote(command);
    return command->callback([with, run, &how] { how = end_of(run(*with)); });
  };
  add_format(add("list", "List who has which role", list_access), with->as_json);
  auto* grant =
      add("grant", "Give a role, in place of an earlier role in the same scope", change_access);
  grant->add_option("ROLE", with->role, "Name of the role")
      ->required()
      ->check(CLI::IsMember({"viewer", "user", "operator", "admin"}));
  for (auto* command : {grant, add("revoke", "Take a role away, and end the subject's open streams",
                                   change_access)}) {
    command->add_option("SUBJECT", with->subject, subject_help)->required();
    auto* project =
        command->add_option("--project", with->project, "Change the role in this project");
    command->add_flag("--cluster", with->is_for_cluster, "Change the role in the whole cluster")
        ->excludes(project);
    command->parse_complete_callback([with] {
      if (with->project.empty() && !with->is_for_cluster)
        throw CLI::RequiredError("--project or --cluster");
    });
  }
  add("reset",
      "Remove all grants of a subject; a certificate regains its rights from the trust store",
      reset_access)
      ->add_option("SUBJECT", with->subject, subject_help)
      ->required();
  auto* explain = add("explain", "Show what an identity may do, and why", explain_access);
  explain->add_option(
      "SUBJECT", with->subjects,
      "A certificate, or a user and the user's groups. Without it, explain your own rights");
  add_format(explain, with->as_json);
}

}  // namespace muster::tools
