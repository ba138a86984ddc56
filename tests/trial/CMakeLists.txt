# The randomized test of the whole product; see docs/development/trial.md.
set(as_package ENVIRONMENT_MODIFICATION PYTHONPATH=path_list_append:${CMAKE_SOURCE_DIR}/tests)
muster_add_test(trial_model_test TIER unit COMMAND python3 -P model_test.py -v PROPERTIES ${as_package})
muster_add_test(whole_product_test NEEDS test_programs COMMAND python3 -P whole_product_test.py -v
  PROPERTIES RUN_SERIAL TRUE ${as_package})
muster_add_test(trial_whole_product TIER long NEEDS test_programs COMMAND python3 -P -m trial --minutes 60 --jobs 3
  PROPERTIES RUN_SERIAL TRUE TIMEOUT 7200 WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} ${as_package})
