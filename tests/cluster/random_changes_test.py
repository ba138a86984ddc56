"""Tests that random changes and faults leave the networks as a model predicts. The variables SEED and CHANGES select another run."""
import os

import network_model


class RandomChanges(network_model.RandomChanges):
    def test_kernel_state_and_reachability_match_the_model_after_random_changes(self):
        self.run_changes(int(os.environ.get("SEED", "1")), int(os.environ.get("CHANGES", "200")), power_cuts=3)
