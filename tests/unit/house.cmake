foreach(name house manual tiers dev_packages)
  muster_add_test(${name}_test COMMAND python3 ${name}_test.py)
endforeach()
