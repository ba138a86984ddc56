foreach(name house dependencies manual first_level_texts tiers dev_packages dev_results)
  muster_add_test(${name}_test COMMAND python3 ${name}_test.py)
endforeach()
