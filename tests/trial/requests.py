"""Sends requests, and classifies their outcome as docs/concepts/guarantees.md does."""
import http.client
import time
import typing

OPERATION_TIMEOUT_S = 240
SUCCEEDED = "succeeded"
REFUSED = "refused"  # the request was rejected before anything was done
FAILED = "failed"  # the request ended with an error; only a fault excuses an effect
UNKNOWN = "unknown"
TIMED_OUT = "timed out"
CONNECTION_ERRORS = (OSError, http.client.HTTPException)


class Unavailable(Exception):
    """A request that a check needs has failed."""


class Result(typing.NamedTuple):
    outcome: str
    error: str = ""
    metadata: object = None

    def __bool__(self):
        return self.outcome == SUCCEEDED

    def __str__(self):
        return f"{self.outcome}: {self.error}" if self.error else self.outcome


def fetch(client, url, accepted=(200,)):
    try:
        answer = client.get(url)
    except CONNECTION_ERRORS as error:
        raise Unavailable(f"GET {url}: {error!r}") from error
    if answer.status not in accepted or "X-Muster-Stale" in answer.headers:
        raise Unavailable(f"GET {url}: {answer}")
    return answer


def read(client, url):
    return fetch(client, url).metadata


def send(client, method, url, body=None, headers=None, timeout_s=OPERATION_TIMEOUT_S):
    """Sends a request and waits for its operation."""
    try:
        answer = client.ask(method, url, body, headers)
        if answer.status >= 400:
            return Result({500: FAILED, 502: UNKNOWN, 504: UNKNOWN}.get(answer.status, REFUSED), f"{answer.status} {answer.json['error']}")
        if answer.status != 202:
            return Result(SUCCEEDED, metadata=answer.metadata)
        return wait_for_operation(client, answer.json["operation"].partition("?")[0], timeout_s)
    except CONNECTION_ERRORS as error:
        is_own_timeout = isinstance(error, TimeoutError) and error.errno is None  # the kernel's timeout means a dead peer
        return Result(TIMED_OUT if is_own_timeout else UNKNOWN, repr(error))


def wait_for_operation(client, url, timeout_s):
    started = time.monotonic()
    waited = client.get(f"{url}/wait?timeout={timeout_s}").json
    operation = waited.get("metadata") or client.get(url).json.get("metadata") or {}
    if operation.get("status") == "Success":
        return Result(SUCCEEDED, metadata=operation["metadata"])
    if operation.get("status") in ("Failure", "Cancelled"):
        return Result(UNKNOWN if "may or may not" in operation["err"] else FAILED, operation["err"])
    return Result(TIMED_OUT if time.monotonic() - started >= timeout_s else UNKNOWN, waited.get("error", ""))


def execute(client, instance, script, with_output=False, timeout_s=60):
    """Runs a shell script in an instance. A script that exits with another code than 0 has an unknown effect."""
    result = send(client, "POST", instance.url("/exec"), {"command": ["sh", "-c", script], "record-output": with_output}, timeout_s=timeout_s)
    if result.outcome == TIMED_OUT:  # the instance may have been paused; if not, the check of the members reports the operation
        return Result(UNKNOWN, "the command has not ended")
    return Result(UNKNOWN, f"exit code {result.metadata['return']}") if result and result.metadata["return"] != 0 else result


def output_of(client, instance, script):
    result = execute(client, instance, script, with_output=True)
    if not result:
        raise Unavailable(f"exec in {instance}: {result}")
    return fetch(client, f"{result.metadata['output']['1'].partition('?')[0]}?project={instance.project}").body.decode()
