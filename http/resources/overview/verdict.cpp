#include "http/resources/overview/verdict.hpp"

namespace muster::http {

namespace {

constexpr std::int64_t days_told_ahead = 30;

std::string ends_soon(const std::string& certificate, std::int64_t days, const std::string& next) {
  if (days >= days_told_ahead) return {};
  return certificate +
         (days < 0 ? " has expired" : " expires in " + std::to_string(days) + " days") + ": " +
         next;
}

/// What does not keep it from its work now, and will or may. Each is told.
std::vector<std::string> worries(const seen_member& m) {
  constexpr unsigned losses_usual = 2;  // it was restarted
  std::vector<std::string> all;
  if (m.has_other_certificate)
    all.push_back(
        "server.crt there is not the one that the cluster knows: put the old server.crt and "
        "server.key back into its data directory, and restart it. If they are lost, reset the "
        "member and let it join again (muster token " +
        m.name + " --replace)");
  if (m.has_full_disk)
    all.push_back("its disk is full, so it gets no new instances: free some space there" +
                  (m.data_dir.empty() ? "" : ", on the file system of " + m.data_dir));
  for (const auto& pool : m.hanging_pools)
    all.push_back("the storage pool \"" + pool +
                  "\" does not answer: check its disks and the kernel log");
  if (m.times_lost > losses_usual)
    all.push_back(
        "was lost " + std::to_string(m.times_lost) +
        " times in the last ten minutes: it stalls, or its network drops packets. Check "
        "its load, swap and disk, and whether musterd is being paused" +
        (m.status == "Evacuated"
             ? ""
             : ". While it is online, move its instances away: incus cluster evacuate " + m.name));
  if (m.without_files != 0)
    all.push_back("the files of " + std::to_string(m.without_files) +
                  " of its instances are missing, as after a join with an empty disk "
                  "(incus list status=error). If the old disk exists, copy each instance's "
                  "directory back with cp -a (" +
                  m.one_without_files + ": " + m.its_directory + " in " +
                  (m.data_dir.empty() ? "the data directory" : m.data_dir) +
                  "), run incus admin recover on " + m.name +
                  ", and start the instances. Otherwise look for a copy: muster replica list; "
                  "muster vault list. If there is none: incus delete --force " +
                  m.one_without_files);
  all.push_back(ends_soon("its server.crt", m.days_left,
                          "evacuate it, and let it join again (muster token NAME --replace)"));
  std::erase(all, "");
  return all;
}

/// Empty: nothing.
std::string wrong_with(const seen_member& m, bool has_quorum) {
  if (!m.is_reachable) return "cannot be reached";
  if (m.is_condemned) return "its state has diverged and is being replaced";
  if (m.differs)
    return "its state differs from the leader's, and no majority of the voters confirms either: "
           "let one of the two join again (muster token NAME --replace)";
  // With a quorum, a member corrects its recorded address by itself.
  if (!has_quorum && !m.actual_address.empty() && m.actual_address != m.recorded_address)
    return "it listens on " + m.actual_address + ", but the cluster knows it as " +
           m.recorded_address;
  if (!has_quorum) return {};  // nobody can be online
  if (m.is_catching_up()) return m.role == "joining" ? "is joining" : "is back and catching up";
  return m.status == "Blocked" ? m.message : "";
}

}  // namespace

verdict judge(const seen_cluster& c) {
  verdict v;
  for (const auto& m : c.members) {
    if (m.is_voter) ++v.voters;
    if (m.is_voter && m.is_reachable && !m.is_stalled) ++v.reachable;
    if (auto why = wrong_with(m, c.has_quorum); !why.empty())
      v.reasons.push_back(m.name + ": " + why);
  }
  for (const auto& m : c.members)
    for (const auto& worry : worries(m)) v.reasons.push_back(m.name + ": " + worry);
  v.needed = v.voters / 2 + 1;
  if (c.has_quorum && v.reachable > v.needed) v.may_fail = v.reachable - v.needed;
  for (const auto& w : c.warnings) v.reasons.push_back(w);
  if (auto ending = ends_soon("the cluster's certificate", c.days_left,
                              "incus cluster update-certificate CERT KEY");
      !ending.empty())
    v.reasons.push_back(std::move(ending));
  v.state = !c.has_quorum ? "no quorum" : v.reasons.empty() ? "well" : "degraded";
  return v;
}

}  // namespace muster::http
