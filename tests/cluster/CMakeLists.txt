# Real processes on loopback. Each file is one test of ctest.
muster_executable(muster-change-row SOURCES change_row.cpp LINKS muster_storage)
file(GLOB tests CONFIGURE_DEPENDS *_test.py)
foreach(path ${tests})
  get_filename_component(name ${path} NAME_WE)
  add_test(NAME cluster_${name} COMMAND python3 -W ignore -m unittest -v ${name}
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(cluster_${name} PROPERTIES TIMEOUT 600
    ENVIRONMENT "MUSTER_BIN=${CMAKE_BINARY_DIR}/bin;PYTHONPATH=${CMAKE_SOURCE_DIR}/tools;PYTHONDONTWRITEBYTECODE=1")
endforeach()
# They measure time, or fill both cores.
foreach(concern crowd failover replicas replicas_of_folders)
  set_tests_properties(cluster_${concern}_test PROPERTIES RUN_SERIAL TRUE)
endforeach()
# They have much to do at times.
foreach(concern data_dir healing joins large power quorum roles scriptlets security snapshot upgrade)
  set_tests_properties(cluster_${concern}_test PROPERTIES PROCESSORS 2)
endforeach()
# The longest begin first.
foreach(concern healing images keep kept remake snapshot volumes)
  set_tests_properties(cluster_${concern}_test PROPERTIES COST 100)
endforeach()
foreach(concern certificate files members removal sql)  # look at what the stock client shows, too
  set_tests_properties(cluster_${concern}_test PROPERTIES FIXTURES_REQUIRED incus_client)
endforeach()
