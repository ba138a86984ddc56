# It keeps all cores busy for minutes. clang-tidy reads generated headers.
muster_add_test(lint_test NEEDS muster_wire simulation_commit COMMAND python3 -m unittest -v lint_test PROPERTIES RUN_SERIAL TRUE TIMEOUT 3000)
