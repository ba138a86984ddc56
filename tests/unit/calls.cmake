muster_test(calls_test SOURCES legacy_calls_test.cpp resource_lock_test.cpp disk_job_test.cpp threads_test.cpp LINKS muster_http)
