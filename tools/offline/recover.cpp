#include "actors/link/tls/https_client.hpp"
#include "actors/link/tls/tls_identity.hpp"
#include "actors/node/recovery/recovery.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/only_copies.hpp"
#include "storage/instances/inventory.hpp"
#include "storage/threads/tasks.hpp"
#include "tools/offline/offline.hpp"

#include <cstdio>
#include <iostream>
#include <map>

namespace muster::tools {

namespace {

using node::offline_view;
using node::reached_member;

bool is_damaged(const offline_view& here) { return !here.log_damage.empty() || here.is_state_lost; }

std::optional<reached_member> ask(const node::offline_member& m, const tls::pem_pair& own) {
  const auto deadline = tls::clock::now() + limits::dial_deadline;
  tls::dial_options to;
  to.host_port = m.address;
  to.server_name = tls::member_name;
  to.pinned_fingerprint = m.fingerprint;
  to.own = &own;
  to.deadline = deadline;
  auto stream = tls::dial(to);
  if (!stream) return std::nullopt;
  tls::http_request question;
  question.target = "/internal/status";
  auto answer = tls::ask(**stream, question, {deadline, 1u << 20, {}});
  if (!answer || answer->status != 200) return std::nullopt;
  auto body = json_object::parse(json_at(answer->body, "metadata").value_or("{}"));
  if (!body) return std::nullopt;
  const auto number = [&](const char* key) {
    return static_cast<std::uint64_t>(body->number(key));
  };
  return reached_member{m.name,           body->text("role"),      {number("last_term")},
                        {number("last")}, body->flag("repairing"), body->flag("state_lost")};
}

/// Prints what each member has; gives those that could be asked. All are asked at once.
std::vector<reached_member> show_members(const std::string& data_dir, const offline_view& here) {
  const auto own = tls::load(data_dir, "server");
  std::map<member_id, storage::task<std::optional<reached_member>>> asked;
  for (const auto& m : here.all)
    if (m.id != here.who.member && own)
      asked[m.id] = storage::start_task("query of " + m.name, [&own, &m] { return ask(m, *own); });
  std::vector<reached_member> reached;
  std::cout << "cluster " << here.who.cluster_uuid << ", epoch " << here.who.epoch_counter << "\n";
  for (const auto& m : here.all) {
    std::printf("  %-20s %-24s %-9s ", m.name.c_str(), m.address.c_str(), m.role.c_str());
    std::fflush(stdout);
    if (m.id == here.who.member) {
      std::cout << "here: term " << here.last_term.value << ", index " << here.last.value
                << ", applied " << here.applied.value << std::endl;
      continue;
    }
    const auto said = own ? asked[m.id].get() : std::nullopt;
    if (said) reached.push_back(*said);
    if (said)
      std::cout << said->role << ": term " << said->last_term.value << ", index "
                << said->last.value << (said->is_repairing ? ", its Raft log is damaged" : "")
                << (said->is_state_lost ? ", its state is damaged" : "") << std::endl;
    else
      std::cout << "not reachable" << std::endl;
  }
  return reached;
}

void show_damage(const offline_view& here) {
  if (!here.log_damage.empty())
    std::cout << "The Raft log of this member is damaged: " << here.log_damage << ".\n";
  if (here.is_state_lost)
    std::cout << "The cluster state of this member is damaged or missing, and its Raft log is too "
                 "short to rebuild that state.\n";
  if (!is_damaged(here) || !here.has_records) return;
  std::cout << "A recovery from this member keeps the changes up to entry " << here.last.value
            << ", and loses any later changes.";
  if (here.once_applied > here.last)
    std::cout << " The member had applied entry " << here.once_applied.value << ".";
  std::cout << std::endl;
}

constexpr const char* what_is_lost =
    "Changes to the records that only the other members have are lost. Each of those members must "
    "be reset and join again, and keeps its instances, volumes and replicas.";

}  // namespace

void show_inventory(const std::string& data_dir) {
  std::vector<std::string> titles;
  for (const auto& item : instances::take_inventory(data_dir)) titles.push_back(item.title);
  if (!titles.empty())
    std::cout << "These stay on the disks of this server: " << listed_names(titles) << ".\n";
}

bool is_confirmed(const char* question) {
  std::cout << question << "\nDo you want to proceed? (yes/no): " << std::flush;
  std::string word;
  return std::getline(std::cin, word) && word == "yes";
}

status recover(const recover_options& with) {
  auto here = node::look_offline(with.data_dir);
  if (!here) return here.error();
  const auto reached = show_members(with.data_dir, *here);
  show_damage(*here);
  if (auto why = node::why_not_recover(*here, reached)) return *why;
  const auto given_up = node::only_copies_of_dead(with.data_dir, *here, with.dead);
  MUSTER_TRY(given_up);
  show_inventory(with.data_dir);
  if (!given_up->empty())
    std::cout << "Only the dead members have a copy of: " << listed_names(*given_up) << ".\n";
  const auto next = std::to_string(here->who.epoch_counter + 1);
  if (with.is_dry_run) {
    std::cout << "dry run: this member would become the only voter, in epoch " << next
              << "; nothing was changed\n";
    return ok();
  }
  const bool is_alone = here->all.size() <= 1;
  if (!with.is_sure &&
      !is_confirmed(is_alone && is_damaged(*here) ? "The lost changes cannot be restored."
                                                  : what_is_lost))
    return fail(errc::refused, "nothing was changed");
  auto epoch = node::recover(with.data_dir, *here, with.dead);
  if (!epoch) return epoch.error();
  std::cout << "recovered: epoch " << *epoch << "; the previous state is kept in " << with.data_dir
            << "/before-recover-" << *epoch << "\nStart musterd on this member.";
  if (!is_alone)
    std::cout << " For each other member, run `muster reset` there and `muster token NAME "
                 "--replace` here, and join it again.\nRemove members that will not return with "
                 "`incus cluster remove --force NAME`";
  if (is_damaged(*here))
    std::cout << "\nIf instances or volumes are missing from the records, run `incus admin "
                 "recover` to get them back";
  std::cout << "\n";
  return ok();
}

}  // namespace muster::tools
