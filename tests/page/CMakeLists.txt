# The web UI in a real browser.
muster_server_test(page_test page_test PROPERTIES PROCESSORS 2 FIXTURES_REQUIRED incus_client)
muster_server_test(page_daily_work_test daily_work_test TIER extended PROPERTIES PROCESSORS 2)
muster_server_test(usage_test usage_test TIER ci CORE_CASES Usage.test_a_tenant_sees_only_its_own_summaries_and_events)
foreach(trial cluster_work appearance)
  muster_server_test(trial_page_${trial} ${trial}_trial TIER long PROPERTIES TIMEOUT 3600 RUN_SERIAL TRUE FIXTURES_REQUIRED incus_client)
endforeach()
muster_add_test(trial_page_large_cluster TIER long NEEDS test_programs COMMAND ./large_cluster PROPERTIES TIMEOUT 3600 RUN_SERIAL TRUE)
