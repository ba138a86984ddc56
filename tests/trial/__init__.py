"""The randomized test of the whole product. docs/development/trial.md explains how to run and extend it."""
