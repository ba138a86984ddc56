#include "actors/scheduler/occupancy.hpp"

namespace muster::scheduler {

void occupancy::put(object_id id, project_id project, const std::string& name, member_id on,
                    load what) {
  if (const auto at = reserved_.find({project, name});
      at != reserved_.end() && (at->second.copied_on != on || at->second.on == on))
    settle(project, name);
  if (const auto old = instances_.find(id);
      old != instances_.end() && old->second.on == on && *old->second.what == what)
    return;
  erase(id);
  const auto shared = loads_.try_emplace(std::move(what), 0).first;
  ++shared->second;
  members_.take(on, shared->first);
  instances_[id] = {on, &shared->first};
}

void occupancy::erase(object_id id) {
  const auto at = instances_.find(id);
  if (at == instances_.end()) return;
  const auto shared = loads_.find(*at->second.what);
  members_.give_back(at->second.on, shared->first);
  if (--shared->second == 0) loads_.erase(shared);
  instances_.erase(at);
}

void occupancy::reserve(project_id project, const std::string& name, member_id on, load what,
                        clock::time_point now, member_id copied_on) {
  settle(project, name);
  if (reserved_.size() >= reserved_max) return;
  members_.take(on, what);
  reserved_[{project, name}] = {on, std::move(what), now, copied_on};
}

void occupancy::settle(project_id project, const std::string& name) {
  const auto at = reserved_.find({project, name});
  if (at == reserved_.end()) return;
  members_.give_back(at->second.on, at->second.what);
  reserved_.erase(at);
}

void occupancy::settle_old(clock::time_point now) {
  if (now < next_look_) return;
  next_look_ = now + reserved_for;
  std::erase_if(reserved_, [&](const auto& one) {
    const auto& r = one.second;
    const bool is_old = now - r.since >= reserved_for;
    if (is_old)
      members_.give_back(r.on, r.what);
    else
      next_look_ = std::min(next_look_, r.since + reserved_for);
    return is_old;
  });
}

void occupancy::settle_all() {
  for (const auto& [what, r] : reserved_) members_.give_back(r.on, r.what);
  reserved_.clear();
}

std::vector<pending> occupancy::coming() const {
  std::vector<pending> all;
  for (const auto& [of, what] : reserved_) all.push_back({of.first, of.second, what.on});
  return all;
}

}  // namespace muster::scheduler
