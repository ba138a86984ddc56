# In dependency order, the lowest first: see docs/development/architecture.md.
foreach(directory host link raft state roles health events node rpc reconcile membership networks pools instances fence scheduler images replicas problems workflows vaults drills maintenance applications oidc acme audit notifications usage)
  add_subdirectory(${directory})
endforeach()
