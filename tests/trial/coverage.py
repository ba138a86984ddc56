"""Counts which operations and faults have met, and accounts for every mutating endpoint."""
import collections
import csv
import fnmatch
import itertools
import pathlib
import re

from loopback import ROOT

from . import operations  # noqa: F401
from .faults import FAULTS
from .user import OPERATIONS

ENDPOINTS_WITHOUT_OPERATION = {
    "* /internal/*": "members and the muster command call these endpoints on behalf of other operations",
    "PUT /1.0": "replaces the thresholds on which the failover checks rely; PATCH commits the same change",
    "PUT /1.0/cluster": "applies only to a server that is not a member",
    "PUT /1.0/cluster/certificate": "no object refers to the certificate, and the trial's clients do not verify the certificate",
    "POST /1.0/networks/[*]": "always refused in a cluster, as in Incus",
    "POST /1.0/storage-pools/[*]": "always refused, because pools cannot be renamed",
    "POST /1.0/storage-pools/*/buckets": "always refused, because muster has no buckets",
    "DELETE /1.0/operations/*": "vault-cancel cancels the operations that change data",
    "POST /1.0/vaults/*/everything": "needs an empty server in place of the cluster; see tests/chaos/vault_recovery",
    "* /1.0/warnings/*": "the checks read the warnings, so the users must not hide a warning",
    "POST /1.0/access/explain": "changes no object and no data",
    "POST /1.0/notifications/test": "changes no object and no data",
    "POST /1.0/images/*/export": "needs a second cluster",
    "POST /1.0/images/*/secret": "needs a second cluster",
    "POST /1.0/instances/*/port-forward": "changes no object and no data",
    "* /1.0/*/bitmaps*": "changes no object and no data",
    "* /1.0/instances/*/nvram*": "needs a VM with UEFI; see tests/machines/vm_low_level_test.py",
    "POST /1.0/instances/*/debug/repair": "needs a VM with UEFI; see tests/machines/vm_low_level_test.py",
    "POST /1.0/storage-pools/*/rebuild": "discards the files that the checks compare; see tests/clients/storage_extensions_test.py",
    "* /1.0/instances/*/console": "changes no object and no data",
    "DELETE /1.0/instances/*/logs/*": "changes no object and no data",
    "* /1.0/instances/*/metadata*": "the templates of an image would change the files that the checks compare",
}


def mutating_endpoints():
    table = pathlib.Path(ROOT, "http/routing/endpoints.cpp").read_text(encoding="utf-8")
    return {f"{method} {re.sub(r'{[^}]*}', '*', route)}" for method, route in re.findall(r'"(POST|PUT|PATCH|DELETE)",\s*"([^"]+)"', table)}


def unaccounted(endpoints):
    """Returns the endpoints that have neither an operation nor a stated reason."""
    drawn = {endpoint for operation in OPERATIONS.values() for endpoint in operation.endpoints}
    return sorted(endpoint for endpoint in endpoints - drawn if not any(fnmatch.fnmatch(endpoint, pattern) for pattern in ENDPOINTS_WITHOUT_OPERATION))


class Coverage:
    """`runs` holds the steps of each run. A step is its fault, and the name and success of each of its operations."""

    def __init__(self, runs):
        self.attempts, self.successes, self.same_run, self.same_step = (collections.Counter() for _ in range(4))
        for steps in runs:
            took_effect = set()
            for fault, results in steps:
                results = [*results, (fault, True)] if fault else results
                self.attempts.update(name for name, _ in results)
                self.successes.update(name for name, succeeded in results if succeeded)
                self.same_step.update(map(frozenset, itertools.combinations({name for name, _ in results}, 2)))
                took_effect.update(name for name, succeeded in results if succeeded)
            self.same_run.update(map(frozenset, itertools.combinations(took_effect, 2)))

    def summary(self):
        lines = [f"{sum(self.attempts[name] for name in OPERATIONS)} operations, of which {sum(self.successes[name] for name in OPERATIONS)} succeeded; "
                 f"{sum(self.attempts[name] for name in FAULTS)} faults", f"{'pairs':<20} {'all':>6} {'in one run':>11} {'in one step':>12}"]
        for title, pairs in (("two operations", itertools.combinations(OPERATIONS, 2)), ("operation and fault", itertools.product(OPERATIONS, FAULTS))):
            pairs = set(map(frozenset, pairs))
            in_run, in_step = (len(pairs & met.keys()) / len(pairs) for met in (self.same_run, self.same_step))
            lines.append(f"{title:<20} {len(pairs):>6} {in_run:>11.1%} {in_step:>12.1%}")
        never = sorted(name for name in self.attempts if not self.successes[name])
        return "\n".join(lines + ([f"drawn, but never successful: {', '.join(never)}"] if never else []))

    def write_table(self, path):
        with open(path, "w", encoding="utf-8", newline="") as file:
            table = csv.writer(file)
            table.writerow(("operation", "operation or fault", "runs", "steps"))
            table.writerows((*pair, self.same_run[frozenset(pair)], self.same_step[frozenset(pair)])
                            for pair in (*itertools.combinations(sorted(OPERATIONS), 2), *itertools.product(sorted(OPERATIONS), FAULTS)))
