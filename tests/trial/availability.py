"""Decides by the rule of availability whether and when a protected instance must run again. This module does no I/O.

The rule: if there is a quorum, the old copy has certainly stopped, and some member has usable data and can run the instance, then a protected
instance that should run does run, within a documented time and without a command."""
import enum
import math
import typing

DEFAULT_GRACE_S = 900
UNHEARD_S = 300  # after this time, a member that nobody has heard since a power cut of all servers counts as lost
DIAGNOSIS_S = 30  # a member that lives may take this much longer than the threshold to give up an instance


class Condition(enum.Enum):
    WORKING = "works"
    LOST = "is lost"
    UNHEARD = "has not returned from a power cut of all servers"
    SHUT_DOWN = "has shut down"
    DAEMON_STOPPED = "has stopped its daemon"
    BROKEN = "cannot start instances"


ANSWERING = (Condition.WORKING, Condition.BROKEN)
PLANNED = (Condition.SHUT_DOWN, Condition.DAEMON_STOPPED)


class Subject(typing.NamedTuple):
    """A protected instance that should run. Members are identified by any hashable value."""
    owner: typing.Hashable
    pool: str
    is_recreated: bool
    permitted: frozenset  # the members that its cluster groups and devices allow; evacuated members are included, witnesses are not
    with_data: frozenset  # the members that have a complete copy of all its disks or, if it is recreated, its image


class Situation(typing.NamedTuple):
    threshold_s: float
    voters: frozenset
    conditions: dict  # of the members that do not work
    missing_pools: frozenset = frozenset()  # pairs of a member and a pool
    grace_s: float | None = None  # None if cluster.healing_grace is not set, and infinite for "never"

    def condition_of(self, member):
        return self.conditions.get(member, Condition.WORKING)

    def has_quorum(self):
        return 2 * sum(self.condition_of(voter) in ANSWERING for voter in self.voters) > len(self.voters)

    def can_start(self, subject, member):
        return self.condition_of(member) is Condition.WORKING and (member, subject.pool) not in self.missing_pools

    def targets(self, subject):
        """Returns the members on which the instance could run instead of its owner."""
        sources = {member for member in subject.with_data - {subject.owner} if self.condition_of(member) is Condition.WORKING}
        candidates = subject.permitted if subject.is_recreated and sources else subject.permitted & sources  # any member can fetch an image
        return {member for member in candidates - {subject.owner} if self.can_start(subject, member)}

    def earliest_failover_s(self, subject):
        """Returns how long after the start of the outage a failover is still forbidden."""
        is_planned = self.condition_of(subject.owner) in PLANNED
        is_stranded = self.condition_of(subject.owner) in ANSWERING and not self.can_start(subject, subject.owner)
        if subject.is_recreated and self.grace_s is None and (is_planned or is_stranded):  # its files are probably intact
            return math.inf
        return max(self.threshold_s, DEFAULT_GRACE_S if self.grace_s is None else self.grace_s) if is_planned else 0

    def due_s(self, subject):
        """Returns how long after the start of the outage the instance must run. The time is infinite if the rule promises nothing."""
        if not self.has_quorum():
            return math.inf
        if self.can_start(subject, subject.owner):
            return 0
        if not self.targets(subject):
            return math.inf
        condition = self.condition_of(subject.owner)
        detected_s = self.threshold_s + DIAGNOSIS_S * (condition in ANSWERING)
        return max(detected_s, UNHEARD_S * (condition is Condition.UNHEARD), self.earliest_failover_s(subject))
