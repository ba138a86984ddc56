# The linters need many minutes of processor time. They start first and run in the idle scheduling class, so they use
# the time in which the other tests wait. clang-tidy reads generated headers.
muster_add_test(lint_test NEEDS muster_wire simulation_commit COMMAND chrt --idle 0 python3 -m unittest -v lint_test
  PROPERTIES COST 10000 TIMEOUT 3600)
