"""Tests the parts of the trial that need no cluster, above all that the model rejects wrong results."""
import math
import pathlib
import unittest

from trial import coverage, harms, model, plan
from trial.availability import Condition, Situation, Subject
from trial.checks.reachability import Endpoint, may_connect
from trial.faults import FAULTS
from trial.objects import key_of
from trial.user import OPERATIONS

WEB, SHOP = key_of("instance", "default", "web"), key_of("instance", "default", "shop")
EDIT, RENAME = [model.updates(WEB, {"description": "new"})], [model.renames(WEB, SHOP)]


def initial_state(in_flight=frozenset()):
    return model.State({WEB: model.Entry({"description": "old"}, records=model.Records({1: 10, 2: 20}, frozenset({1, 2, 3})))}, in_flight)


def accepts(observed, certain=(), uncertain=()):
    definitions = {key: {"description": description} for key, description in observed.items()}
    return any(not model.differences(state, definitions) for state in model.possible_states(initial_state(), list(certain), list(uncertain)))


class Effects(unittest.TestCase):
    def test_a_successful_operation_must_have_its_effect(self):
        self.assertEqual([accepts({WEB: text}, [EDIT]) for text in ("old", "new")], [False, True])

    def test_without_a_successful_operation_nothing_may_change(self):
        self.assertEqual(list(map(accepts, ({WEB: "old"}, {WEB: "new"}, {}, {WEB: "old", SHOP: "old"}))), [True, False, False, False])

    def test_a_rename_with_an_unknown_outcome_leaves_exactly_one_name(self):
        results = ({WEB: "old"}, {SHOP: "old"}, {}, {WEB: "old", SHOP: "old"})
        self.assertEqual([accepts(observed, uncertain=[RENAME]) for observed in results], [True, True, False, False])

    def test_a_concurrent_rename_must_not_lose_an_edit(self):
        self.assertEqual([accepts({SHOP: text}, [RENAME, EDIT]) for text in ("old", "new")], [False, True])

    def test_a_certificate_loses_a_deleted_project_and_keeps_a_renamed_project(self):
        certificate = key_of("certificate", "", "abc")
        state = model.State({certificate: model.Entry({"projects": ["deleted", "old", "same"]})})
        observed = {key_of("project", "", name): {} for name in ("new", "same")}
        self.assertEqual(model.with_consequences(state, observed, [("old", "new")])[certificate].definition, {"projects": ["old", "same"]})

    def test_a_vault_may_follow_an_instance_only_to_its_new_project(self):
        vault, renamed = key_of("vault", "", "nas"), model.renames(WEB, key_of("instance", "amber", "shop")).renames
        state = model.State({vault: model.Entry({"config": {"instances": "web"}})})
        accepted = [not model.differences(state, {vault: {"config": {"instances": name}}}, renamed) for name in ("shop", "amber/shop", "blue/shop", "db")]
        self.assertEqual(accepted, [True, True, False, False])


class Records(unittest.TestCase):
    def accepted(self, records, *contents):
        return [not records.problem(found) for found in contents]

    def test_acknowledged_records_are_required_and_foreign_records_are_rejected(self):
        self.assertEqual(self.accepted(initial_state()[WEB].records, {1, 2}, {1, 2, 3}, {1}, {1, 2, 4}), [True, True, False, False])

    def test_a_failover_excuses_only_the_announced_loss(self):
        state = initial_state()
        state.lose_writes(WEB, since=15)
        self.assertEqual(self.accepted(state[WEB].records, {1}, {2}, {1, 4}), [True, False, False])

    def test_a_failover_may_lose_a_recent_snapshot_but_no_backup(self):
        state = initial_state()
        children = [WEB.child(kind, "recent") for kind in ("snapshot", "backup")]
        state.update({child: model.Entry({}, first_seen=20) for child in children})
        state.lose_writes(WEB, since=15)
        self.assertEqual([state[child].is_optional for child in children], [True, False])

    def test_a_copy_may_lack_a_concurrent_write_but_a_moved_instance_may_not(self):
        copied, moved = (model.possible_states(initial_state({2}), [effects], [])[0] for effects in ([model.creates(SHOP, source=WEB)], RENAME))
        self.assertEqual(self.accepted(copied[SHOP].records, {1}, set()) + self.accepted(moved[SHOP].records, {1}), [True, False, False])


class Reachability(unittest.TestCase):
    @staticmethod
    def endpoint(project="default", **config):
        acl = {"ingress": [{"action": "allow", "destination_port": "80"}], "egress": []}
        return Endpoint(WEB._replace(project=project), "n1", key_of("network", project, "lan"), False,
                        {f"security.acls.default.{direction}.action": action for direction, action in config.items()}, [acl], {}, {}, ("10.20.0.2",))

    def test_both_ends_must_allow_a_connection(self):
        cases = (({}, 80), ({"egress": "allow"}, 22), ({"egress": "reject"}, 80))
        self.assertEqual([may_connect(self.endpoint(**config), self.endpoint(), port) for config, port in cases], [True, False, False])

    def test_tenants_must_not_reach_each_other(self):
        self.assertIs(may_connect(self.endpoint("amber"), self.endpoint("blue"), 80), False)


class Availability(unittest.TestCase):
    MEMBERS = frozenset({"n1", "n2", "n3"})
    REPLICATED = Subject("n1", "fast", False, MEMBERS, frozenset({"n1", "n2"}))
    RECREATED = REPLICATED._replace(is_recreated=True)

    def situation(self, missing_pools=(), grace_s=None, **conditions):
        return Situation(10, self.MEMBERS, conditions, frozenset(missing_pools), grace_s)

    def test_an_instance_on_a_working_member_is_due_at_once(self):
        self.assertEqual(self.situation(n2=Condition.LOST).due_s(self.REPLICATED), 0)

    def test_an_instance_of_a_lost_member_is_due_after_the_threshold(self):
        self.assertEqual(self.situation(n1=Condition.LOST).due_s(self.REPLICATED), 10)

    def test_nothing_is_promised_without_a_quorum(self):
        self.assertEqual([self.situation(n3=Condition.LOST, **{name: Condition.SHUT_DOWN}).due_s(self.REPLICATED) for name in ("n1", "n2")], [math.inf] * 2)

    def test_a_broken_member_votes_but_is_no_target(self):
        situations = (self.situation(n1=Condition.LOST, **{name: Condition.BROKEN}) for name in ("n3", "n2"))
        self.assertEqual([situation.due_s(self.REPLICATED) for situation in situations], [10, math.inf])

    def test_a_replica_counts_only_on_a_permitted_member_with_the_pool(self):
        restricted = self.REPLICATED._replace(permitted=frozenset({"n1", "n3"}))
        self.assertEqual(self.situation(n1=Condition.LOST).due_s(restricted), math.inf)
        self.assertEqual(self.situation([("n2", "fast")], n1=Condition.LOST).due_s(self.REPLICATED), math.inf)

    def test_a_recreated_instance_needs_its_image_on_any_other_member(self):
        subjects = (self.RECREATED._replace(permitted=frozenset({"n1", "n3"})), self.RECREATED._replace(with_data=frozenset({"n1"})))
        self.assertEqual([self.situation(n1=Condition.LOST).due_s(subject) for subject in subjects], [10, math.inf])

    def test_a_planned_stop_waits_for_the_grace_time_and_the_threshold(self):
        for condition in (Condition.SHUT_DOWN, Condition.DAEMON_STOPPED):
            situations = [self.situation(grace_s=grace_s, n1=condition) for grace_s in (None, 25, 5, math.inf)]
            self.assertEqual([situation.due_s(self.REPLICATED) for situation in situations], [900, 25, 10, math.inf])
            self.assertEqual([situation.earliest_failover_s(self.REPLICATED) for situation in situations], [900, 25, 10, math.inf])

    def test_the_grace_time_does_not_delay_the_failover_from_a_lost_member(self):
        self.assertEqual(self.situation(grace_s=math.inf, n1=Condition.LOST).due_s(self.REPLICATED), 10)

    def test_an_instance_is_due_if_its_member_lives_but_cannot_run_it(self):
        situations = (self.situation(n1=Condition.BROKEN), self.situation([("n1", "fast")]), self.situation([("n1", "other")]))
        self.assertEqual([situation.due_s(self.REPLICATED) for situation in situations], [40, 40, 0])

    def test_recreation_without_the_loss_of_the_member_needs_an_explicit_grace_time(self):
        for facts, due_s in (({"n1": Condition.SHUT_DOWN}, 25), ({"missing_pools": [("n1", "fast")]}, 40), ({"n1": Condition.BROKEN}, 40)):
            self.assertEqual([self.situation(grace_s=grace_s, **facts).due_s(self.RECREATED) for grace_s in (None, 25)], [math.inf, due_s])

    def test_a_member_that_nobody_has_heard_is_lost_after_five_minutes(self):
        self.assertEqual(self.situation(n1=Condition.UNHEARD).due_s(self.REPLICATED), 300)


class Plans(unittest.TestCase):
    def test_a_seed_determines_the_plan_and_the_printed_plan_can_be_read_back(self):
        for seed in range(20):
            self.assertEqual(plan.parse(str(plan.draw_plan(seed, 50)).replace("\n", "\r\n")), plan.draw_plan(seed, 50))
            self.assertNotEqual(plan.draw_plan(seed, 50), plan.draw_plan(seed + 1, 50))

    def test_with_availability_a_third_of_the_seeds_have_two_servers_and_half_overcommit(self):
        plans = [plan.draw_plan(seed, 50, added_features=["availability"]) for seed in range(30)]
        self.assertEqual([plan.parse(str(drawn)) for drawn in plans], plans)
        self.assertEqual((sum(drawn.members == 2 for drawn in plans), sum(plan.OVERCOMMIT in drawn.features for drawn in plans)), (10, 15))
        names = {draw.name for drawn in plans for step in drawn.steps for draw in step}
        self.assertLessEqual({name for name in OPERATIONS if name.startswith("outage-")}, names)

    def test_an_ordinary_plan_has_one_maintenance_and_no_fault(self):
        for seed in range(20):
            drawn = plan.parse(str(plan.ordinary_plan(seed, 30)))
            names = [draw.name for step in drawn.steps for draw in step]
            self.assertEqual((drawn.is_ordinary, len(drawn.steps), names.count("member-maintain"), FAULTS.keys() & names), (True, 30, 1, set()))

    def test_the_harms_name_every_fault_and_only_existing_operations_and_kinds(self):
        self.assertEqual(harms.FAULT_HARMS.keys(), FAULTS.keys())
        self.assertLessEqual(harms.OPERATION_HARMS.keys(), OPERATIONS.keys())
        table = pathlib.Path(__file__).resolve().parents[2].joinpath("schemas/problems/kinds.inc").read_text(encoding="utf-8")
        named = harms.CRASHING_APPLICATION.union(harms.LOST_DISK, harms.BROKEN_HOST, harms.INTERRUPTED_MAINTENANCE, *harms.FAULT_HARMS.values(),
                                                 *harms.OPERATION_HARMS.values(), *harms.FEATURE_HARMS.values())
        self.assertEqual([kind for kind in named if f"KIND({kind}," not in table], [])

    def test_an_unknown_operation_is_named_in_the_error(self):
        with self.assertRaisesRegex(ValueError, "instance-fly:1:2"):
            plan.parse("members 3\nfeatures\ninstance-fly:1:2\n")

    def test_shrinking_keeps_exactly_the_draws_that_cause_the_failure(self):
        drawn = plan.draw_plan(7, 60)
        causes = [drawn.steps[11][0], drawn.steps[59][0]]
        shrunk = plan.shrink(drawn, lambda candidate: set(causes) <= {draw for step in candidate.steps for draw in step})
        self.assertEqual(shrunk.steps, [[cause] for cause in causes])


class Coverage(unittest.TestCase):
    def test_each_mutating_endpoint_has_an_operation_or_a_stated_reason(self):
        self.assertEqual(coverage.unaccounted(coverage.mutating_endpoints()), [], "add an operation, or a reason to ENDPOINTS_WITHOUT_OPERATION")

    def test_a_new_endpoint_is_reported(self):
        self.assertEqual(coverage.unaccounted({"POST /1.0/networks/*/uplinks", "POST /1.0/networks"}), ["POST /1.0/networks/*/uplinks"])

    def test_operations_declare_only_existing_endpoints(self):
        self.assertEqual({endpoint for operation in OPERATIONS.values() for endpoint in operation.endpoints} - coverage.mutating_endpoints(), set())

    def test_a_pair_in_one_run_needs_two_successes(self):
        counted = coverage.Coverage([[(None, [("a", True), ("b", False)]), ("partition", [])], [(None, [("b", True)])]])
        self.assertEqual((set(counted.same_run), set(counted.same_step)), ({frozenset(("a", "partition"))}, {frozenset("ab")}))


if __name__ == "__main__":
    unittest.main()
