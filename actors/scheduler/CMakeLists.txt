muster_core(muster_scheduler_core SOURCES fleet.cpp occupancy.cpp scheduler_core.cpp wishes.cpp what_if.cpp balance.cpp planned_moves.cpp architecture_rules.cpp device_placement.cpp
            LINKS muster_roles_core muster_state_core)

muster_library(muster_scheduler SOURCES scheduler_actor.cpp LINKS
               muster_scheduler_core muster_node CAF::core)

muster_sources(sources scriptlet)
muster_library(muster_scriptlet SOURCES ${sources} LINKS muster_scriptlet_helper muster_files)
