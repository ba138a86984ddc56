muster_core(muster_problems_core SOURCES problem.cpp member_steps.cpp problem_list.cpp survey.cpp
  LINKS muster_events_core)
muster_library(muster_problems SOURCES problem_monitor.cpp LINKS muster_problems_core muster_node)
