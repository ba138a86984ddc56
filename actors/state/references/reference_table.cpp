#include "actors/state/references/reference_table.hpp"

#include "schemas/features.hpp"
#include "schemas/intent.hpp"

#include <algorithm>

namespace muster::state {

namespace {

member_id id_of_member(const object& target) { return std::get<member>(target).id(); }

template <class Row, member_id Row::* field>
bool is_member_in(const object& row, const object& target) {
  return std::get<Row>(row).*field == id_of_member(target);
}

template <class Row, std::vector<member_id> Row::* field>
bool is_member_among(const object& row, const object& target) {
  return std::ranges::count(std::get<Row>(row).*field, id_of_member(target)) != 0;
}

template <class Row, std::vector<member_id> Row::* field>
void drop_member_among(object& row, const object& target, const object*) {
  std::erase(std::get<Row>(row).*field, id_of_member(target));
}

bool has_origin(const object& row, const object& target) {
  const auto& i = std::get<instance>(row);
  return i.origin ? i.origin == id_of_member(target)
                  : value_in(i.config, origin_key) == name_of(target);
}

void set_origin(object& row, const object&, const object* next) {
  auto& i = std::get<instance>(row);
  i.origin = next ? id_of_member(*next) : member_id{};
  i.config.erase(origin_key);
  if (next) i.config[origin_key] = name_of(*next);
}

bool has_id_of(const object& row, const object& target) {
  return head_of(row).id == head_of(target).id;
}

bool is_planned_target(const object& row, const object& target) {
  return std::ranges::any_of(
      std::get<evacuation_plan>(row).steps,
      [&](const evacuation_step& step) { return step.target == id_of_member(target); });
}

void drop_planned_target(object& row, const object& target, const object*) {
  auto& plan = std::get<evacuation_plan>(row);
  for (auto& step : plan.steps)
    if (step.target == id_of_member(target)) step.target = {};
}

bool has_base_image(const object& row, const object& target) {
  const auto* snapshot = std::get_if<instance_snapshot>(&row);
  return (snapshot ? snapshot->was : std::get<instance>(row)).image_fingerprint ==
         std::get<image>(target).fingerprint;
}

bool is_alias_of(const object& row, const object& target) {
  return std::get<image_alias>(row).target == head_of(target).id;
}

bool is_in_pool(const object& row, const object& target) {
  return std::get<volume>(row).pool == head_of(target).id;
}

bool is_dependent_volume_of(const object& row, const object& target) {
  return std::get<volume>(row).depends_on == head_of(target).id;
}

/// Returns whether `row` belongs to `target`. In a snapshot or a backup, the field `project` holds
/// the id of its instance or volume.
bool is_child_of(const object& row, const object& target) {
  return head_of(row).project.value == head_of(target).id.value;
}

/// Returns whether `row` refers to `named` by name. Incus's API defines these references as names
/// in the configuration.
bool names_target(const object& row, const object& named) {
  const target wanted{table_of(named), std::string(name_of(named))};
  return std::ranges::count(targets_of(row), wanted) != 0;
}

bool is_in_cluster_group(const object& row, const object& target) {
  return std::ranges::count(std::get<member>(row).groups, name_of(target)) != 0;
}

bool is_image_of_revision(const object& row, const object& target) {
  return std::get<application_revision>(row).image == std::get<image>(target).fingerprint;
}

bool has_application_backend(const object& row, const object& target) {
  const std::string name(name_of(target));
  return std::ranges::any_of(std::get<load_balancer>(row).backends, [&](const auto& backend) {
    return backend.target_address == "@" + name || backend.target_address.ends_with("/" + name);
  });
}

void drop_gateway(object& row, const object&, const object*) {
  std::get<network>(row).gateway = {};
}

constexpr auto by_id_only = reaction::none;
constexpr auto not_replaced = reaction::none;

// clang-format off
constexpr declared_reference reference_rows[] = {
    {"instance.owner", table::instance, table::member,
     by_id_only, reaction::refuse, reaction::follow, is_member_in<instance, &instance::owner>, nullptr},
    {"instance.holders", table::instance, table::member,
     by_id_only, reaction::clear, reaction::follow, is_member_among<instance, &instance::holders>,
     drop_member_among<instance, &instance::holders>},
    {"instance.seeded", table::instance, table::member,
     by_id_only, reaction::clear, reaction::clear, is_member_among<instance, &instance::seeded>,
     drop_member_among<instance, &instance::seeded>},
    {"instance.origin", table::instance, table::member,
     reaction::follow, reaction::clear, reaction::follow, has_origin, set_origin},
    {"volume.owner", table::volume, table::member,
     by_id_only, reaction::refuse, reaction::follow, is_member_in<volume, &volume::owner>, nullptr},
    {"volume_replica.member", table::volume_replica, table::member,
     by_id_only, reaction::erase, reaction::follow, has_id_of, nullptr},
    {"position.newer_replicas", table::file_position, table::member,
     by_id_only, reaction::clear, reaction::clear,
     is_member_among<file_position, &file_position::newer_replicas>,
     drop_member_among<file_position, &file_position::newer_replicas>},
    {"backup.stored_on", table::backup, table::member,
     by_id_only, reaction::refuse, reaction::follow, is_member_in<backup, &backup::stored_on>, nullptr},
    {"image.locations", table::image, table::member,
     by_id_only, reaction::clear, reaction::clear, is_member_among<image, &image::locations>,
     drop_member_among<image, &image::locations>},
    {"network.gateway", table::network, table::member,
     by_id_only, reaction::clear, reaction::clear, is_member_in<network, &network::gateway>, drop_gateway},
    {"warning.location", table::warning, table::member,
     by_id_only, reaction::erase, reaction::erase, is_member_in<warning, &warning::location>, nullptr},
    {"evacuation_plan.member", table::evacuation_plan, table::member,
     by_id_only, reaction::erase, reaction::erase, has_id_of, nullptr},
    {"evacuation_plan.target", table::evacuation_plan, table::member,
     by_id_only, reaction::clear, reaction::clear, is_planned_target, drop_planned_target},
    {"instance.image", table::instance, table::image,
     by_id_only, reaction::pin, not_replaced, has_base_image, nullptr},
    {"snapshot.image", table::instance_snapshot, table::image,
     by_id_only, reaction::pin, not_replaced, has_base_image, nullptr},
    {"alias.target", table::image_alias, table::image,
     by_id_only, reaction::erase, not_replaced, is_alias_of, nullptr},
    {"snapshot.instance", table::instance_snapshot, table::instance,
     by_id_only, reaction::erase, not_replaced, is_child_of, nullptr},
    {"backup.instance", table::backup, table::instance,
     by_id_only, reaction::erase, not_replaced, is_child_of, nullptr},
    {"volume.depends_on", table::volume, table::instance,
     by_id_only, reaction::erase, not_replaced, is_dependent_volume_of, nullptr},
    {"snapshot.volume", table::volume_snapshot, table::volume,
     by_id_only, reaction::erase, not_replaced, is_child_of, nullptr},
    {"volume.pool", table::volume, table::storage_pool,
     by_id_only, reaction::refuse, not_replaced, is_in_pool, nullptr},
    {"instance.profiles", table::instance, table::profile,
     reaction::follow, reaction::refuse, not_replaced, names_target, nullptr},
    {"revision.profile", table::application_revision, table::profile,
     by_id_only, reaction::erase, not_replaced, is_child_of, nullptr},
    {"revision.image", table::application_revision, table::image,
     by_id_only, reaction::refuse, not_replaced, is_image_of_revision, nullptr},
    {"backend.profile", table::load_balancer, table::profile,
     reaction::follow, reaction::warn, not_replaced, has_application_backend, nullptr},
    {"instance.group", table::instance, table::cluster_group,
     reaction::refuse, reaction::refuse, not_replaced, names_target, nullptr},
    {"member.groups", table::member, table::cluster_group,
     reaction::follow, reaction::refuse, not_replaced, is_in_cluster_group, nullptr},
};
// clang-format on

std::vector<object> rows_referring(const state_view& s, const declared_reference& reference,
                                   const object& target) {
  std::vector<object> rows;
  s.each(reference.from, std::nullopt, [&](const object& row) {
    if (reference.refers(row, target)) rows.push_back(row);
    return true;
  });
  return rows;
}

void erase_all(transaction& tx, const declared_reference& reference, const object& target) {
  const auto rows = rows_referring(tx, reference, target);
  for (const auto& row : rows) tx.erase(key_of(row));
}

void retarget_all(transaction& tx, const declared_reference& reference, const object& target,
                  const object* next) {
  for (auto& row : rows_referring(tx, reference, target)) {
    reference.retarget(row, target, next);
    tx.put(std::move(row));
  }
}

}  // namespace

std::span<const declared_reference> declared_references() { return reference_rows; }

void follow_rename(transaction& tx, const object& before, const object& renamed) {
  if (!supports(tx.level(), feature::declared_references)) return;
  for (const auto& reference : reference_rows)
    if (reference.to == table_of(before) && reference.on_rename == reaction::follow &&
        reference.retarget)
      retarget_all(tx, reference, before, &renamed);
}

/// This function does not erase the member's instances and volumes. Their deletion involves
/// snapshots and events, so the caller handles them first. The caller also passes the replicas on
/// to a successor, as that depends on the format level.
void release_member(transaction& tx, const member& gone, const member* successor) {
  if (!supports(tx.level(), feature::declared_references)) return;
  const object target = gone;
  const object next = successor ? *successor : member{};
  for (const auto& reference : reference_rows) {
    if (reference.to != table::member) continue;
    const auto what = successor ? reference.on_replacement : reference.on_removal;
    if (reference.retarget)
      retarget_all(tx, reference, target, what == reaction::follow ? &next : nullptr);
    else if (reference.from != table::instance && reference.from != table::volume)
      erase_all(tx, reference, target);
  }
}

bool is_image_pinned(const state_view& s, const std::string& fingerprint) {
  image wanted;
  wanted.fingerprint = fingerprint;
  return std::ranges::any_of(reference_rows, [&](const declared_reference& reference) {
    if (reference.on_removal != reaction::pin) return false;
    return may_refer(reference.from)  // if true, the state has an index for the table
               ? !s.referrers({table::image, fingerprint}, reference.from, std::nullopt, 1).empty()
               : !rows_referring(s, reference, wanted).empty();
  });
}

void resolve_origin(transaction& tx, const instance* before, instance& next) {
  const auto name = value_in(next.config, origin_key);
  next.origin = before ? before->origin : member_id{};
  if (!supports(tx.level(), feature::declared_references) ||
      (before && name == value_in(before->config, origin_key)))
    return;
  if (name.empty()) {
    next.origin = {};
  } else if (const auto id = tx.find(table::member, {}, name)) {
    next.origin = {id->value};
  } else if (before && before->origin) {  // a client has written back a name from before a rename
    next.config[origin_key] = value_in(before->config, origin_key);
  }
}

}  // namespace muster::state
