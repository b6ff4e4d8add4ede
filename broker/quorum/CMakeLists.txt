pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
room(quorum
  SOURCES quorum.c state.c step.c elect.c vote.c lead.c serve.c follow.c send.c calls.c deliver.c
          store.c batch.c observers.c describe.c task.c snapshots.c snapshot_file.c
          snapshot_write.c snapshot_load.c snapshot_serve.c snapshot_fetch.c voters.c history.c scan.c
          roster.c change.c join.c upgrade.c format.c inspect.c
  USES log env wire base
  LINKS PkgConfig::JANSSON)
