#include "actors/state/rules/applications.hpp"

#include "actors/state/handlers.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/features.hpp"

#include <algorithm>

namespace muster::state {

namespace {

void prune_revisions(transaction& tx, const profile& application) {
  const auto all = revisions_of(tx, application);
  const auto needed = needed_revisions(all);
  for (std::size_t n = 0; n + revisions_kept < all.size(); ++n)
    if (std::ranges::count(needed, &all[n]) == 0) tx.erase(key_of(all[n]));
}

}  // namespace

outcome handle(transaction& tx, const requestor&, const record_revision& b) {
  const auto* given = std::get_if<application_revision>(&b.value);
  if (!given) return refuse(errc::bad_request, "The command contains no application revision");
  const auto application = tx.row<profile>(given->home, {given->head.project.value});
  if (!application) return refuse(errc::not_found, "Profile not found");
  const auto all = revisions_of(tx, *application);
  const auto latest = all.empty() ? 0 : all.back().number();
  if (const auto at = std::ranges::find(all, given->number(), &application_revision::number);
      at != all.end() && at->version == given->version) {
    auto row = *at;
    row.has_served = row.has_served || given->has_served;
    row.failure = given->failure;
    row.data_volumes = given->data_volumes;
    row.data_members = given->data_members;
    row.data_origins = given->data_origins;
    tx.put(std::move(row));
    return done(given->head.id);
  }
  if (given->number() != latest + 1)
    return refuse(errc::changed, "Application " + in_quotes(application->name) +
                                     " received another revision in the meantime");
  auto row = *given;
  row.head = {given->head.id, given->head.project, {}, {}};
  tx.put(std::move(row));
  prune_revisions(tx, *application);
  return done(given->head.id);
}

void rename_in_backends(transaction& tx, const profile& before, const std::string& name) {
  if (!supports(tx.level(), feature::application_renames)) return;
  for (auto& balancer : tx.all<load_balancer>()) {
    bool is_changed = false;
    for (auto& backend : balancer.backends) {
      const auto named = application_of(tx, balancer, backend);
      if (!named || named->head.id != before.head.id) continue;
      auto& target = backend.target_address;
      target.replace(target.size() - before.name.size(), before.name.size(), name);
      is_changed = true;
    }
    if (is_changed) tx.put(std::move(balancer));
  }
}

}  // namespace muster::state
