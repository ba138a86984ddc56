# Logging targets and notifications, with real servers. Debian's aiosmtpd is installed for Debian's Python.
set(run /usr/bin/python3 -W ignore ../support/run_cases.py)
muster_add_test(notifications_targets_test NEEDS test_programs COMMAND ${run} targets_test)
muster_add_test(notifications_arrival_test NEEDS test_programs COMMAND ${run} arrival_test)
muster_add_test(notifications_outages_test TIER extended NEEDS test_programs COMMAND ${run} outages_test --except DeadServer)
muster_add_test(trial_notifications_dead_server TIER long NEEDS test_programs COMMAND ${run} outages_test --only DeadServer PROPERTIES RUN_SERIAL TRUE)
muster_add_test(trial_hanging_target TIER long NEEDS test_programs COMMAND ./hanging_target PROPERTIES TIMEOUT 1200 RUN_SERIAL TRUE)
