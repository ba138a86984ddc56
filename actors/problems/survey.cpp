#include "actors/problems/survey.hpp"

#include "actors/problems/member_steps.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/state/planned_stops.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/vault_plan.hpp"

#include <algorithm>

namespace muster::problems {

namespace {

constexpr std::int64_t expiry_notice_days = 30;
constexpr unsigned usual_losses = 2;  ///< in ten minutes, as by restarts
constexpr std::uint64_t vault_creation_ms_max = 30'000;

std::string expiry_text(std::int64_t days) {
  if (days == 0) return " expires within a day";
  return days < 0 ? " has expired" : " expires in " + std::to_string(days) + " days";
}

std::string joined(const std::vector<std::string>& names) {
  std::string text;
  for (const auto& name : names) text += (text.empty() ? "" : ", ") + name;
  return text;
}

class surveyor {
public:
  surveyor(const state_view& s, const seen_cluster& seen) : s_(s), seen_(seen) {}

  std::vector<problem> run() {
    if (!seen_.has_quorum) add_lost_quorum();
    for (const auto& m : seen_.members) add_membership(m);
    for (const auto& m : seen_.members) add_host(m);
    if (const auto end_ms = fence::suspension_end_ms(s_); fence::is_failover_suspended(s_))
      add({kind::failover_suspended},
          "Failover is suspended" + (end_ms ? " until " + fence::utc_time_text(*end_ms) : ""));
    for (const auto& m : seen_.members) add_late_replicas(m);
    for (const auto& v : s_.all<vault>()) add_vault(v);
    if (const auto days = seen_.certificate_days; days < expiry_notice_days)
      add({days < 0 ? kind::certificate_expired : kind::certificate_expiring},
          "the cluster's certificate" + expiry_text(days));
    return std::move(all_);
  }

private:
  problem& add(const subject& is, std::string cause, bool needs_operator = true) {
    auto& p = all_.emplace_back(make_problem(s_, is, std::move(cause), needs_operator));
    p.is_surveyed = true;
    p.since_ms = seen_.at_ms;
    return p;
  }

  [[nodiscard]] bool is_left_out(const seen_member& m) const {
    return s_.row<member_standing>({}, {m.id.value}).value_or(member_standing{}).is_left_out;
  }

  void add_lost_quorum() {
    const auto* self = seen_.find(seen_.by);
    const auto recorded = s_.row<member>({}, {seen_.by.value});
    if (!self || !recorded) return;
    const bool has_moved =
        !self->actual_address.empty() && self->actual_address != recorded->address;
    auto& p = add({kind::no_quorum, seen_.by},
                  has_moved ? "it listens on " + self->actual_address +
                                  ", but the cluster knows it as " + recorded->address
                            : "has lost contact with the majority of the voters");
    if (seen_.quorum_lost_ms != 0) p.since_ms = seen_.quorum_lost_ms;
    if (self->has_other_certificate) {
      p.steps.clear();  // the member itself is the cause, which has a problem of its own
    } else if (has_moved) {
      p.steps = {
          {"The members' addresses have changed. Stop musterd on each member, and enter all new "
           "addresses there with",
           "musterd cluster --data-dir " + shell_word(self->data_dir) + " edit"}};
    } else {
      p.steps.push_back({"If they run at other addresses than the cluster knows, see",
                         "musterd cluster edit --help"});
      p.steps.push_back({"If they are lost permanently, stop musterd on " + shell_word(self->name) +
                             ", and run there",
                         "muster recover"});
    }
    is_own_fault_ = has_moved || self->has_other_certificate;
  }

  void add_absence(const seen_member& m) {
    const auto row = s_.row<member>({}, {m.id.value});
    if (!row) return;
    std::optional<problem> why;
    if (is_left_out(m))
      why = add({kind::member_left_out, m.id}, "the cluster was recovered without this member");
    else if (m.has_other_certificate)
      why = make_problem(s_, {kind::member_certificate_replaced, m.id}, "");
    auto& p =
        all_.emplace_back(member_down_problem(s_, *row, why ? &*why : nullptr, seen_.has_quorum));
    if (p.since_ms == 0) p.since_ms = seen_.at_ms - m.silent_ms.value_or(0);
    if (is_own_fault_) p.steps.clear();
  }

  /// The member raises the warning itself, but only once the others have a quorum.
  void add_damage(const seen_member& m) {
    auto& p =
        add({kind::raft_log_damaged, m.id},
            m.damage + (seen_.has_quorum ? ", and it is being repaired"
                                         : ", and it waits for a quorum of the other voters"));
    if (seen_.has_quorum)
      p.steps = {{"If this lasts, check the member's disk and network. On that server, run",
                  "muster doctor"}};
    else
      p.steps = {
          {"If the other voters cannot get a quorum, stop musterd on every member, and "
           "recover on the member with the newest log. To compare the logs, run",
           "muster recover --dry-run"}};
  }

  void add_membership(const seen_member& m) {
    if (!m.is_reachable)
      add_absence(m);
    else if (!m.damage.empty())
      add_damage(m);
    else if (m.is_condemned)
      add({kind::member_diverged, m.id}, "its state has diverged and is being replaced");
    else if (m.differs)
      add({kind::member_disagrees, m.id},
          "its state differs from the leader's, and no majority of the voters confirms either");
    else if (seen_.has_quorum && m.is_catching_up())
      add({kind::member_catching_up, m.id},
          m.role == "joining" ? "is joining" : "is back and catching up");
    else if (seen_.has_quorum && m.status == "Blocked")
      add({kind::member_outdated, m.id}, m.message);
  }

  void add_host(const seen_member& m) {
    if (!m.fenced_instances.empty()) {
      auto& p = add({kind::instances_fenced, m.id},
                    "has stopped its protected instances, so that none runs twice: " +
                        joined(m.fenced_instances) + ". They start when the quorum returns");
      if (seen_.quorum_lost_ms != 0) p.since_ms = seen_.quorum_lost_ms;
    }
    if (m.has_other_certificate)
      add({kind::member_certificate_replaced, m.id},
          "server.crt there is not the one that the cluster knows");
    if (m.has_full_disk)
      add({kind::disk_full, m.id},
          "its disk is full, so it gets no new instances" +
              (m.data_dir.empty() ? ""
                                  : "; that is the file system of " + m.data_dir +
                                        ", which is short of space or inodes"));
    for (const auto& name : m.hanging_pools)
      if (const auto pool = s_.by_name<storage_pool>({}, name))
        add({kind::pool_hanging, m.id, key_of(*pool)},
            "the storage pool " + in_quotes(name) + " does not answer");
    for (const auto& name : m.full_pools)
      if (const auto pool = s_.by_name<storage_pool>({}, name))
        add({kind::pool_full, m.id, key_of(*pool)},
            "the storage pool " + in_quotes(name) +
                " has little space or few inodes left, so writes of its instances may fail");
    if (m.times_lost > usual_losses)
      add({kind::member_unstable, m.id},
          "was lost " + std::to_string(m.times_lost) +
              " times in the last ten minutes: it stalls, or its network drops packets");
    if (!is_left_out(m)) add_missing_files(m);
    if (m.certificate_days < expiry_notice_days)
      add({kind::member_certificate_expiring, m.id},
          "its server.crt" + expiry_text(m.certificate_days));
  }

  void add_missing_files(const seen_member& m) {
    if (const auto count = std::ranges::count(seen_.without_files, m.id))
      add({kind::instance_files_missing, m.id},
          "the files of " + std::to_string(count) +
              " of its instances are missing, as after a join with an empty disk" +
              (m.data_dir.empty() ? "" : "; its data directory is " + m.data_dir));
  }

  [[nodiscard]] bool has_been_seeded(const row_key& of, member_id on) const {
    const auto i = s_.row<instance>(of.project, of.id);
    return i && std::ranges::count(i->seeded, on) != 0;
  }

  void add_late_replicas(const seen_member& m) {
    std::map<row_key, std::pair<std::string, bool>> causes;
    for (const auto& r : m.late_replicas) {
      const auto on = std::ranges::find(seen_.members, r.on, &seen_member::name);
      if (on != seen_.members.end() && !on->is_reachable) continue;  // that member is the problem
      auto& [text, needs_operator] = causes[r.instance];
      text += text.empty() ? "" : "; ";
      const auto i = s_.row<instance>(r.instance.project, r.instance.id);
      if (r.on.empty())
        text += i && !i->holders.empty() ? "it has too few replicas" : "it has no replica";
      else if (r.age_ms)
        text += "its replica on " + r.on + " is " + std::to_string(*r.age_ms / 1000) + " s old";
      else if (on != seen_.members.end() && has_been_seeded(r.instance, on->id))
        text += "the age of its replica on " + r.on + " is unknown";
      else
        text += r.on + " has no complete replica of the instance";
      text += r.why.empty() ? "" : ": " + r.why;
      needs_operator = needs_operator || !r.on.empty();
    }
    for (auto& [key, cause] : causes)
      add({kind::replica_late, m.id, key}, std::move(cause.first), cause.second);
  }

  void add_vault(const vault& v) {
    const auto plan = plan_of(v);
    const auto name = "vault " + v.name;
    if (is_unfinished(v)) {
      if (seen_.at_ms > v.head.created_ms + vault_creation_ms_max)
        add({kind::vault_unfinished, {}, key_of(v)},
            name + " makes no backups, because its creation has not finished");
    } else if (is_paused(s_, v)) {
      add({kind::vault_paused, {}, key_of(v)}, name + " is paused since the cluster was restored");
    } else if (plan && is_overdue(v, *plan, note_in(s_, v, run_note), seen_.at_ms)) {
      add({kind::backup_overdue, {}, key_of(v)},
          name + " has had no complete run for more than two scheduled intervals");
    }
  }

  const state_view& s_;
  const seen_cluster& seen_;
  std::vector<problem> all_;
  bool is_own_fault_ = false;  ///< this member, not the others, is the cause of its lost quorum
};

}  // namespace

const seen_member* seen_cluster::find(member_id id) const {
  const auto found = std::ranges::find(members, id, &seen_member::id);
  return found == members.end() ? nullptr : &*found;
}

std::vector<problem> surveyed_problems(const state_view& s, const seen_cluster& seen) {
  return surveyor(s, seen).run();
}

bool would_be_seen(const state_view& s, const seen_cluster& seen, const subject& is) {
  const auto* on = seen.find(is.location);
  if (!on || is.of == kind::instance_files_missing) return true;
  if (is.of == kind::pool_full && !on->hanging_pools.empty()) return false;
  if (is.of != kind::replica_late) return on->has_answered && seen.has_quorum;
  const auto i = s.row<instance>(is.about.project, is.about.id);
  if (!i || i->owner != is.location) return true;
  return on->has_answered && std::ranges::all_of(i->holders, [&](member_id id) {
           return !seen.find(id) || seen.find(id)->is_reachable;
         });
}

}  // namespace muster::problems
