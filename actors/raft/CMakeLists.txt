muster_core(muster_raft_core
  SOURCES core/quorum.cpp core/log.cpp core/start.cpp core/raft_core.cpp core/election.cpp core/replication.cpp core/membership.cpp core/reads.cpp core/condemned.cpp
          core/digest_judge.cpp core/invariants.cpp core/repair.cpp
          desks/outlook.cpp desks/write_desk.cpp desks/read_desk.cpp desks/role_desk.cpp desks/log_desk.cpp desks/log_keeping.cpp)

muster_library(muster_raft
  SOURCES write_waiters.cpp log_writer.cpp raft_actor.cpp
  LINKS muster_raft_core muster_codec muster_storage CAF::core CAF::io)
