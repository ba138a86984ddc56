# The web UI in a real browser.
muster_server_test(page_test page_test PROPERTIES TIMEOUT 300 PROCESSORS 2 FIXTURES_REQUIRED incus_client)
muster_add_test(trial_page_large_cluster TIER long NEEDS test_programs COMMAND ./large_cluster PROPERTIES TIMEOUT 3600 RUN_SERIAL TRUE)
