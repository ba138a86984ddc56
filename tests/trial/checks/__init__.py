"""The checks. Each check yields a sentence for every problem that it finds, and the trial repeats the check until a deadline."""
