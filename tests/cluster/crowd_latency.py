"""Measures the latency of writes beside each crowd of idle or slow clients that crowd_test.py creates."""
import contextlib
import statistics
import time

import crowd_test

NOISE_MS = 100  # a pause that the host causes


class Latency(crowd_test.Crowds):
    durations_ms: list[float] = []

    @classmethod
    def write(cls, number):
        began = time.monotonic()
        super().write(number)
        cls.durations_ms.append(1000 * (time.monotonic() - began))

    def summarize_last_writes(self):
        durations = self.durations_ms[-crowd_test.WRITES:]
        return f"median {statistics.median(durations):.1f} ms, maximum {max(durations):.1f} ms"

    @contextlib.contextmanager
    def crowd(self, what):
        for number in range(crowd_test.WRITES):
            self.write(number)
        alone, slowest_alone_ms = self.summarize_last_writes(), max(self.durations_ms[-crowd_test.WRITES:])
        with super().crowd(what) as held:
            yield held
        print(f"alone: {alone}; beside {len(held)} {what}: {self.summarize_last_writes()}", flush=True)
        self.assertLess(max(self.durations_ms[-crowd_test.WRITES:]), 2 * slowest_alone_ms + NOISE_MS)
