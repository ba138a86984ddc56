"""Random changes and faults leave the networks as a model predicts. SEED and CHANGES choose another run."""
import os

import network_model


class RandomChanges(network_model.RandomChanges):
    def test_kernel_state_and_reachability_follow_the_configuration(self):
        self.run_changes(int(os.environ.get("SEED", "1")), int(os.environ.get("CHANGES", "200")), power_cuts=3)
