muster_core(muster_doctor_core SOURCES requirements.cpp findings.cpp host_findings.cpp id_findings.cpp cluster_findings.cpp)

muster_library(muster_doctor SOURCES doctor.cpp gather_host.cpp gather_cluster.cpp network_probes.cpp vm_checks.cpp
  LINKS muster_doctor_core muster_offline muster_adopt PkgConfig::ARCHIVE)
