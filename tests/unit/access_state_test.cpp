#include "actors/events/event_search.hpp"
#include "actors/events/listener_core.hpp"
#include "actors/state/cluster/event_shares.hpp"
#include "actors/state/cluster/kept_events.hpp"
#include "actors/state/cluster/outdated.hpp"
#include "actors/state/restrictions/principal.hpp"
#include "actors/state/restrictions/quotas.hpp"
#include "actors/state/spreads/warning_scope.hpp"
#include "schemas/keys/instance_key_table.hpp"
#include "tests/unit/state_world.hpp"
#include "actors/problems/problem.hpp"

using namespace muster;

namespace {

const std::string first_fingerprint(64, 'a');

/// A cluster with the restricted project "shop" and a client that is restricted to it.
struct tenant_world : world {
  explicit tenant_world(std::uint32_t level = levels::sixth, string_map config = {})
      : world(cluster_of_one(level)) {
    shop = add_project("shop", std::move(config));
    certificate c;
    c.fingerprint = first_fingerprint;
    c.restricted = true;
    c.projects = {"shop"};
    const auto id = apply(create_object{c}).id;
    BOOST_REQUIRE(id);
    tenant = {first_fingerprint, "tls", "192.0.2.1:1", principal_kind::restricted, id, {"shop"}};
  }

  project_id add_project(const std::string& name, string_map config = {}) {
    config.insert({{"restricted", "true"},
                   {"features.profiles", "true"},
                   {"features.networks", "true"},
                   {"features.networks.zones", "true"},
                   {"restricted.networks.zones", "example"}});
    const auto made = apply(create_object{project{{}, name, "", std::move(config)}});
    BOOST_REQUIRE(made.done);
    return {made.id.value};
  }
  outcome add_profile(project_id in, const std::string& name, string_map config = {},
                      requestor who = {"root", "unix", "@"}) {
    profile p;
    p.head.project = in;
    p.name = name;
    p.config = std::move(config);
    return apply(create_object{p}, {}, std::move(who));
  }
  certificate client() const { return *state.row<certificate>({}, tenant.certificate_id); }
  void renew_client() {
    auto next = client();
    next.fingerprint = std::string(64, 'b');
    BOOST_REQUIRE(apply(remake_object{key_of(next), next.head.modified, next}).done);
  }
  void remove_client() { BOOST_REQUIRE(apply(erase_object{key_of(client()), {}}).done); }
  outcome set_in_shop(const std::string& key, const std::string& value) {
    auto p = *state.row<project>({}, {shop.value});
    p.config[key] = value;
    return apply(replace_object{p, {}});
  }
  /// Generates `count` events in a project by creating and deleting profiles.
  void churn(project_id in, int count) {
    for (int i = 0; i < count; i += 2)
      apply(erase_object{{table::profile, in, add_profile(in, "churn").id}, {}});
  }

  project_id shop;
  requestor tenant;
};

const string_map low_level_allowed{{"restricted.containers.lowlevel", "allow"}};
const string_map raw_lxc_config{{"raw.lxc", "lxc.environment = A=1"}};

bool is_forbidden(const outcome& o) { return !o.done && o.why.code == errc::forbidden; }

}  // namespace

BOOST_AUTO_TEST_SUITE(principals)

BOOST_AUTO_TEST_CASE(client_with_a_renewed_certificate_keeps_exactly_its_rights) {
  tenant_world w(levels::sixth, low_level_allowed);
  w.renew_client();
  BOOST_TEST(is_forbidden(w.add_profile(w.shop, "raw", raw_lxc_config, w.tenant)));
  BOOST_TEST(w.add_profile(w.shop, "plain", {}, w.tenant).done);
  BOOST_CHECK((w.events.at(0).who == requestor{first_fingerprint, "tls", "192.0.2.1:1"}));
}

BOOST_AUTO_TEST_CASE(removed_client_cannot_create_objects_but_its_warnings_are_recorded) {
  tenant_world w;
  w.remove_client();
  BOOST_TEST(is_forbidden(w.add_profile(w.shop, "plain", {}, w.tenant)));
  BOOST_TEST(is_forbidden(w.add_profile(w.shop, "plain", {}, {first_fingerprint, "tls", ""})));
  BOOST_TEST(state::is_restricted_client(w.state, w.tenant));
  BOOST_TEST(!state::sees_project(w.state, w.tenant, "shop"));
  BOOST_TEST(w.apply(raise_warning{"type", {}, {}, "text"}, {}, w.tenant).done);
}

BOOST_AUTO_TEST_CASE(request_is_denied_if_its_client_has_lost_rights_since_admission) {
  tenant_world w;
  auto was_administrator = w.tenant;
  was_administrator.kind = principal_kind::administrator;
  BOOST_TEST(is_forbidden(w.add_profile(w.shop, "a", {}, was_administrator)));
  auto narrowed = w.client();
  narrowed.projects.clear();
  BOOST_REQUIRE(w.apply(replace_object{narrowed, {}}).done);
  BOOST_TEST(is_forbidden(w.add_profile(w.shop, "b", {}, w.tenant)));
}

BOOST_AUTO_TEST_CASE(rights_gained_after_a_request_was_admitted_do_not_apply_to_it) {
  tenant_world w(levels::sixth, low_level_allowed);
  auto freed = w.client();
  freed.restricted = false;
  freed.projects.clear();
  BOOST_REQUIRE(w.apply(replace_object{freed, {}}).done);
  BOOST_TEST(is_forbidden(w.add_profile(w.shop, "raw", raw_lxc_config, w.tenant)));
}

BOOST_AUTO_TEST_CASE(requests_by_the_cluster_itself_and_by_its_members_are_not_restricted) {
  const tenant_world w;
  for (const auto& who : {requestor{}, requestor{"root", "unix", "@"}, requestor{"f1", "tls", ""}})
    BOOST_TEST(!state::is_restricted_client(w.state, who), who.username);
}

BOOST_AUTO_TEST_CASE(
    client_rights_are_checked_by_the_receiving_member_until_all_members_are_upgraded) {
  tenant_world w(levels::fifth, low_level_allowed);
  w.renew_client();
  BOOST_TEST(
      w.add_profile(w.shop, "replayed", raw_lxc_config, {first_fingerprint, "tls", ""}).done);
  const auto renewed = state::principal_before_upgrade(w.state, w.tenant, create_object{});
  BOOST_REQUIRE(renewed.ok());
  BOOST_TEST(is_forbidden(w.add_profile(w.shop, "raw", raw_lxc_config, *renewed)));
  w.remove_client();
  BOOST_TEST(!state::principal_before_upgrade(w.state, w.tenant, create_object{}).ok());
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(tenant_keys)

namespace {

/// Checks each row of the key table in a restricted project.
/// @param too_new an allowed key that the level does not know yet
void check_keys_of_restricted_project(std::uint32_t level, std::string_view too_new) {
  tenant_world w(level);
  std::string guarded;
  int count = 0;
  for (const auto& row : instance_key_table()) {
    const auto key = std::string(row.name) + (row.name.ends_with('.') ? "x" : "");
    if (key == "security.idmap.isolated") continue;  // only the value `false` can be refused
    const bool is_set = w.add_profile(w.shop, "p" + std::to_string(++count), {{key, "1"}}).done;
    BOOST_TEST(is_set == (row.in_restricted_projects == tenant_access::allowed && key != too_new),
               key);
    if (!is_set && key != too_new) guarded += key + " ";
  }
  // All members must agree on this list, so a change needs a new format level.
  BOOST_TEST(
      guarded ==
      "limits.memory.hugepages limits.memory.oom_priority linux.kernel_modules "
      "nvidia.driver.capabilities nvidia.require.cuda nvidia.require.driver nvidia.runtime "
      "raw.idmap raw.lxc raw.qemu raw.qemu.conf raw.qemu.qmp.early raw.qemu.qmp.post-start "
      "raw.qemu.qmp.pre-start raw.qemu.scriptlet raw.x "
      "security.bpffs.delegate_attachs security.bpffs.delegate_cmds security.bpffs.delegate_maps "
      "security.bpffs.delegate_progs security.bpffs.path "
      "security.guestapi.images security.idmap.base "
      "security.idmap.size security.nesting security.privileged security.syscalls.allow "
      "security.syscalls.blacklist security.syscalls.blacklist_compat "
      "security.syscalls.blacklist_default security.syscalls.deny security.syscalls.deny_compat "
      "security.syscalls.deny_default security.syscalls.intercept.bpf "
      "security.syscalls.intercept.bpf.devices security.syscalls.intercept.mknod "
      "security.syscalls.intercept.mount security.syscalls.intercept.mount.allowed "
      "security.syscalls.intercept.mount.fuse security.syscalls.intercept.mount.shift "
      "security.syscalls.intercept.sched_setscheduler security.syscalls.intercept.setxattr "
      "security.syscalls.intercept.sysinfo security.syscalls.whitelist security.syscalls.x ");
}

}  // namespace

BOOST_AUTO_TEST_CASE(restricted_project_accepts_exactly_the_keys_that_the_key_table_allows) {
  check_keys_of_restricted_project(levels::seventh, "");
}

BOOST_AUTO_TEST_CASE(restricted_project_refuses_a_full_copy_of_the_root_below_level_12) {
  check_keys_of_restricted_project(levels::sixth, "rootfs.full_copy");
}

BOOST_AUTO_TEST_CASE(
    keys_that_this_release_allows_in_restricted_projects_are_refused_until_all_members_are_upgraded) {
  tenant_world w(levels::fifth);
  BOOST_TEST(!w.add_profile(w.shop, "a", {{"cluster.replicas", "1"}}).done);
  BOOST_TEST(!w.add_profile(w.shop, "b", {{"security.guestapi", "false"}}).done);
  BOOST_TEST(w.add_profile(w.shop, "c", {{"oci.cwd", "/"}, {"security.csm", "true"}}).done);
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(quotas)

BOOST_AUTO_TEST_CASE(exceeding_a_project_quota_fails_with_an_error_that_names_its_key) {
  tenant_world w;
  const auto add = [&w](auto row, project_id within, const std::string& name) {
    row.head.project = within;
    row.name = name;
    return w.apply(create_object{row});
  };
  const project_id zone{add(network_zone{}, w.shop, "a.example").id.value};
  zone_record record;
  record.home = w.shop;
  BOOST_REQUIRE(add(record, zone, "a").done);
  BOOST_REQUIRE(add(network_acl{}, w.shop, "a").done);
  BOOST_REQUIRE(add(address_set{}, w.shop, "a").done);
  const auto add_another = [&](table where) {
    if (where == table::network_zone) return add(network_zone{}, w.shop, "b.example");
    if (where == table::zone_record) return add(record, zone, "b");
    if (where == table::network_acl) return add(network_acl{}, w.shop, "b");
    return where == table::address_set ? add(address_set{}, w.shop, "b")
                                       : add(profile{}, w.shop, "b");
  };
  for (const auto& quota : state::project_quotas) {
    const std::string key(quota.key);
    BOOST_TEST(!w.set_in_shop(key, "0").done, key);
    BOOST_REQUIRE(w.set_in_shop(key, "1").done);
    BOOST_TEST(add_another(quota.where).why.detail.find(key) != std::string::npos, key);
    BOOST_REQUIRE(w.set_in_shop(key, "2").done);
    BOOST_TEST(add_another(quota.where).done, key);
  }
}

BOOST_AUTO_TEST_CASE(
    default_quotas_apply_only_to_restricted_projects_and_only_after_all_members_are_upgraded) {
  for (const auto level : {levels::fifth, levels::sixth}) {
    tenant_world w(level);
    for (const auto in : {w.shop, a_profile(w, "").head.project}) {
      int made = 0;
      for (int i = 0; i < 101; ++i) {
        network_zone zone;
        zone.head.project = in;
        zone.name = "z" + std::to_string(i) + ".p" + std::to_string(in.value) + ".example";
        made += w.apply(create_object{zone}).done ? 1 : 0;
      }
      BOOST_TEST(made == (level == levels::sixth && in == w.shop ? 100 : 101));
    }
  }
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(warning_scopes)

BOOST_AUTO_TEST_CASE(warnings_are_deleted_with_their_object_and_cannot_be_raised_again) {
  tenant_world w;
  address_set set;
  set.head.project = w.shop;
  set.name = "s";
  const row_key key{table::address_set, w.shop, w.apply(create_object{set}).id};
  BOOST_REQUIRE(w.apply(raise_warning{"type", {}, key, "text"}).done);
  BOOST_REQUIRE(w.apply(erase_object{key, {}}).done);
  BOOST_TEST(!w.apply(raise_warning{"type", {}, key, "text"}).done);
  BOOST_TEST(w.state.all<warning>().empty());
}

BOOST_AUTO_TEST_CASE(cluster_upgrade_removes_warnings_about_deleted_objects) {
  tenant_world w(levels::fifth);
  BOOST_REQUIRE(w.apply(raise_warning{"orphan", {}, {table::profile, w.shop, {999}}, ""}).done);
  BOOST_REQUIRE(w.apply(raise_warning{"server", {}, {}, ""}).done);
  BOOST_REQUIRE(w.apply(raise_level{levels::sixth}).done);
  const auto left = w.state.all<warning>();
  BOOST_REQUIRE(left.size() == 1U);
  BOOST_TEST(left[0].type == "server");
}

BOOST_AUTO_TEST_CASE(advisory_warnings_and_failures_of_tenants_do_not_affect_cluster_health) {
  tenant_world w;
  const auto affects = [&w](const char* type, project_id in) {
    warning x;
    x.type = type;
    x.about = {table::instance, in, {999}};
    return problems::concerns_operator(w.state, x);
  };
  const auto common = a_profile(w, "").head.project;
  BOOST_TEST(!affects("Network is not isolated", common));
  BOOST_TEST(!affects("Failed to autostart instance", w.shop));
  BOOST_TEST(affects("Failed to autostart instance", common));
  BOOST_TEST(affects("Instance went on from a replica", w.shop));
}

BOOST_AUTO_TEST_CASE(a_warning_about_a_network_belongs_to_its_project) {
  const tenant_world w;
  warning x;
  x.about = {table::network, w.shop, {999}};
  BOOST_TEST(state::project_of_warning(w.state, x) == "shop");
  x.about.project = {};
  BOOST_TEST(state::project_of_warning(w.state, x) == "default");
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(event_history_shares)

namespace {

constexpr std::uint64_t history_bytes = 100U << 10;

/// A cluster in which the project "shop" has generated three events, and the project "busy" has
/// then generated more events than the history holds.
struct flooded_world : tenant_world {
  flooded_world() {
    BOOST_REQUIRE(apply(set_config{{{"cluster.events_kept", "100KiB"}}, {}}).done);
    busy = add_project("busy");
    for (const char* name : {"a", "b", "c"}) add_profile(shop, name);
    last_of_shop = events.at(0).number;
    churn(busy, 1200);
    drop_surplus();
  }
  void drop_surplus() {
    while (state::has_outdated(state, now_ms)) BOOST_REQUIRE(apply(drop_outdated{}).done);
  }
  std::uint64_t kept_bytes() const {
    std::uint64_t bytes = 0;
    for (const auto& e : state.all<event>()) bytes += state::bytes_of(e);
    return bytes;
  }

  project_id busy;
  std::uint64_t last_of_shop = 0;
};

events::listener_wish tenant_listener(const std::string& project) {
  return {.project = project, .seen = std::vector{project}};
}

}  // namespace

BOOST_AUTO_TEST_CASE(events_of_a_quiet_project_survive_a_flood_of_events_in_another) {
  const flooded_world w;
  BOOST_TEST(state::kept_in(w.state).first > w.last_of_shop);
  const auto next = events::events_after(w.state, w.last_of_shop - 2, 2, tenant_listener("shop"));
  BOOST_REQUIRE(next);
  BOOST_TEST(next->at(0).source == "/1.0/profiles/b?project=shop");
  BOOST_TEST(next->at(1).number == w.last_of_shop);
  BOOST_TEST(w.kept_bytes() <= history_bytes);
}

BOOST_AUTO_TEST_CASE(paged_search_returns_each_common_and_reserved_event_once) {
  const flooded_world w;
  auto expected =
      *events::events_after(w.state, 0, 10'000, {.all_projects = true, .accepts_gaps = true});
  std::ranges::reverse(expected);
  for (const std::size_t limit : {1U, 7U, 1000U}) {
    std::vector<event> found;
    for (events::event_page page{{}, UINT64_MAX}; page.next != 0;) {
      page = events::search_events(w.state, page.next, limit, [](const event&) { return true; });
      BOOST_REQUIRE(page.events.size() <= limit);
      found.insert(found.end(), page.events.begin(), page.events.end());
    }
    BOOST_CHECK(found == expected);
  }
}

BOOST_AUTO_TEST_CASE(listener_cannot_resume_past_dropped_events_unless_it_accepts_gaps) {
  const flooded_world w;
  BOOST_TEST(!events::can_resume(w.state, tenant_listener("busy"), w.last_of_shop));
  BOOST_TEST(!events::can_resume(w.state, {.all_projects = true}, w.last_of_shop));
  const auto all =
      events::events_after(w.state, 0, 10'000, {.all_projects = true, .accepts_gaps = true});
  BOOST_TEST(all->size() == w.state.all<event>().size());
  BOOST_TEST(all->front().number == state::oldest_event(w.state));
}

BOOST_AUTO_TEST_CASE(project_that_floods_the_history_loses_its_own_oldest_events_first) {
  flooded_world w;
  w.churn(w.shop, 1200);
  w.drop_surplus();
  BOOST_TEST(!events::can_resume(w.state, tenant_listener("shop"), w.last_of_shop));
  BOOST_TEST(!w.state.all<event>(w.busy).empty());
  BOOST_TEST(w.kept_bytes() <= history_bytes);
  std::uint64_t counted = 0;
  for (const auto& share : w.state.all<event_share>()) counted += share.bytes;
  BOOST_TEST(counted == w.kept_bytes());
}

BOOST_AUTO_TEST_CASE(events_of_a_project_with_few_events_still_expire_by_age) {
  flooded_world w;
  BOOST_REQUIRE(w.apply(set_config{{{"cluster.events_expiry", "1H"}}, {}}).done);
  w.now_ms += 7'200'000;
  w.drop_surplus();
  BOOST_TEST(w.kept_bytes() == 0U);
}

BOOST_AUTO_TEST_CASE(stored_events_of_a_project_are_deleted_with_the_project) {
  flooded_world w;
  w.churn(w.shop, 1200);
  BOOST_REQUIRE(!w.state.all<event>(w.busy).empty());
  BOOST_REQUIRE(w.apply(erase_object{{table::project, {}, {w.busy.value}}, {}}).done);
  BOOST_TEST(w.state.all<event>(w.busy).empty());
  BOOST_TEST(!w.state.row<event_share>({}, {w.busy.value}));
}

BOOST_AUTO_TEST_SUITE_END()
