#include "actors/scheduler/fleet.hpp"

#include <algorithm>

namespace muster::scheduler {

std::size_t fleet::place_of(member_id id) const {
  const auto at = std::lower_bound(hosts_.begin(), hosts_.end(), id,
                                   [](const host& h, member_id i) { return h.id < i; });
  return at != hosts_.end() && at->id == id ? static_cast<std::size_t>(at - hosts_.begin())
                                            : hosts_.size();
}

void fleet::set_hosts(std::vector<host> all) {
  hosts_ = std::move(all);
  std::sort(hosts_.begin(), hosts_.end(), [](const host& a, const host& b) { return a.id < b.id; });
  instances_.clear();
  for (const auto& h : hosts_) instances_.push_back(taken(h.id).instances);
}

void fleet::take(member_id on, const load& what) {
  auto& sum = taken_[on];
  ++sum.instances;
  sum.cpus += what.cpus;
  sum.memory += what.memory;
  if (what.disk) sum.disk[what.pool] += what.disk;
  if (!what.beside.empty()) ++groups_[what.beside][on];
  if (const auto at = place_of(on); at < hosts_.size()) instances_[at] = sum.instances;
}

void fleet::give_back(member_id on, const load& what) {
  auto& sum = taken_[on];
  --sum.instances;
  sum.cpus -= what.cpus;
  sum.memory -= what.memory;
  if (what.disk) sum.disk[what.pool] -= what.disk;
  if (!what.beside.empty()) {
    auto& all = groups_[what.beside];
    if (--all[on] == 0) all.erase(on);
    if (all.empty()) groups_.erase(what.beside);
  }
  if (const auto at = place_of(on); at < hosts_.size()) instances_[at] = sum.instances;
}

void fleet::forget(member_id on) {
  taken_.erase(on);
  for (auto& [beside, counts] : groups_) counts.erase(on);
  std::erase_if(groups_, [](const auto& one) { return one.second.empty(); });
  if (const auto at = place_of(on); at < hosts_.size()) instances_[at] = 0;
}

void fleet::forget_limits() {
  for (auto& [id, sum] : taken_) sum = {sum.instances, 0, 0, {}};
}

const promised& fleet::taken(member_id on) const {
  static const promised nothing;
  const auto at = taken_.find(on);
  return at == taken_.end() ? nothing : at->second;
}

std::map<member_id, std::uint32_t> fleet::group(const std::string& beside) const {
  const auto at = groups_.find(beside);
  return at == groups_.end() ? std::map<member_id, std::uint32_t>{} : at->second;
}

}  // namespace muster::scheduler
